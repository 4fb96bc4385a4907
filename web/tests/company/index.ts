import { mkdir } from 'node:fs/promises';
import { installed, type Node } from '../support/node';
import { pushForecast } from './forecast';
import { pushPipelines, pushSalesTable } from './pipelines';
import { pushPython } from './python';
import { pushWarehouse } from './warehouse';

export const SERVER_OPTIONS = [
  ...['--python', installed('data', 'python')],
  ...['--process-slots', '16', '--shards', '8', '--http-step-hosts', '127.0.0.1'],
];

async function addProjects(node: Node) {
  for (const name of ['finance', 'marketing', 'ml', 'platform', 'sales']) {
    await node.call('POST', '/projects', { name });
    await node.call('POST', '/grants', {
      subject: `group:${name}`,
      role: 'edit',
      scope: `project:${name}`,
    });
  }
  await node.call('PUT', '/environments/sales@staging', {});
}

async function addSettings(node: Node, suffix: string) {
  const post = (path: string, body: unknown) => node.call('POST', path, body);
  for (const [name, url, about] of [
    ['crm', 'postgresql://etl@crm.example/crm', 'Accounts and contacts, read replica'],
    ['shop', 'mysql://etl@shop.example/orders', 'Orders of the web shop'],
  ]) {
    const secret = `${name}/password`;
    await node.call('PUT', `/secrets?name=${secret}`, { value: 'sample-password' });
    await post('/connections', {
      connection: { name, url, description: about + suffix, password: { secret } },
    });
  }
  await post('/tokens', { user: 'ci', purpose: `Deployments${suffix}`, valid_seconds: 7_776_000 });
  const path = `${node.folder}/landing`;
  await mkdir(path, { recursive: true });
  await post('/sources', `source: {signal: invoices/landed, every: 10m, files: {path: ${path}}}`);
  // No workflow matches, so the sink sends nothing.
  await post(
    '/sinks',
    `sink: {name: traces, format: otlp, url: "${node.server}/traces", workflows: "billing.*"}`,
  );
  await post('/workflows/steps/breakpoints', { workflow_id: 'finance.payouts', step_id: 'pay' });
  await post('/job-templates', {
    owner: 'ana',
    status: 'ACTIVE',
    support: '#data',
    definition: {
      job_type: 'sql_table',
      step_type: 'Shell',
      version: 'default',
      description: `Saves the result of a query as a table${suffix}`,
      params: {
        query: { type: 'STRING', internal_mode: 'REQUIRED' },
        table: { type: 'STRING', internal_mode: 'REQUIRED' },
        script: { type: 'STRING', value: 'true', mode: 'IMMUTABLE' },
      },
    },
  });
}

const payouts = (suffix: string, limit: number) => `tutti: 1
workflow:
  id: finance.payouts
  description: Pays the suppliers after a review.${suffix}
  schedule: 0 9 * * MON
  timezone: Europe/Berlin
  params:
    limit: ${limit}
  dag: sequential
  jobs:
    - job:
        id: open_invoices
        sql:
          connection: warehouse
          query: SELECT 214 AS suppliers, 182400 AS total
    - job:
        id: review
        approval:
          prompt: Pay EUR 182,400 to 214 suppliers?${suffix}
          approvers: [ana]
    - job:
        id: pay
        type: shell
        script: echo "paying up to $limit"
`;

async function pushFinance(node: Node, suffix: string) {
  for (const limit of [200_000, 250_000]) await node.push(payouts(suffix, limit));
  await node.start('finance.payouts');
  await node.push(`{tutti: 1, workflow: {id: finance.top_customers, schedule: 0 7 * * *, jobs: [
    job: {id: query, sql: {connection: warehouse, query: "SELECT 'Alder & Co${suffix}' AS name"}}]}}`);
  await node.call('PUT', '/workflows/finance.top_customers/actions/pause');
}

/**
 * Fills a node with the projects of a retailer. `suffix` is appended to what users write:
 * descriptions, errors, logs and values. The forecast's loop has 3 × `stores`² iterations.
 */
export async function pushCompany(node: Node, { suffix = '', stores = 28 } = {}) {
  await addProjects(node);
  await pushPipelines(node, suffix);
  await pushSalesTable(node, suffix);
  await pushWarehouse(node, suffix);
  await pushFinance(node, suffix);
  await addSettings(node, suffix);
  await pushPython(node, suffix);
  await pushForecast(node, suffix, stores);
}
