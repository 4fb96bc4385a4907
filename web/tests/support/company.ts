import type { Node } from './node';

const WORKFLOWS: [id: string, everyMinutes: number, seconds: number, error?: string][] = [
  ['finance.exchange_rates', 7, 12, 'HTTP Error 503: Service Unavailable'],
  ['finance.invoices', 5, 70],
  ['finance.ledger', 15, 130],
  ['marketing.attribution', 10, 200],
  ['marketing.campaigns', 4, 25],
  ['ml.churn.features', 6, 100],
  ['ml.churn.train', 12, 420],
  ['ml.forecast', 20, 240],
  ['platform.compaction', 10, 45],
  ['platform.freshness', 1, 2],
  ['sales.eu.orders', 3, 40],
  ['sales.eu.returns', 11, 20, 'KeyError: refund_reason'],
  ['sales.revenue', 10, 90],
  ['sales.us.orders', 3, 55],
];

/** Five projects with frequent schedules, and one environment. */
export async function pushCompany(node: Node) {
  for (const name of new Set(WORKFLOWS.map(([id]) => id.split('.')[0])))
    await node.call('POST', '/projects', { name });
  await node.call('PUT', '/environments/sales@staging', {});
  for (const [index, [id, minutes, seconds, error]] of WORKFLOWS.entries())
    await node.push(`workflow: {id: ${id}, owner: ana, region: ${id.includes('.us.') ? 'us' : 'eu'},
      schedule: "${index % minutes}/${minutes} * * * *", dag: sequential, jobs: [
        job: {id: extract, type: sleep, sleep_seconds: ${seconds}},
        job: {id: load, type: shell, retry: {errors: 0}, script: '${error ? `echo "${error}" >&2; exit 1` : 'echo loaded'}'}]}`);
}
