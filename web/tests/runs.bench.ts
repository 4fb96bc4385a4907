// The time budgets of the Runs page, its search, the timeline and the calendar with a long history:
//   TUTTI_RUNS=1000000 TUTTI_BIN=../build/release/bin npm run benchmark -- runs
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { addDays, today } from '../src/pages/calendar/dates';
import { Node, test } from './support';
import { BIN } from './support/node';
import { clickToContent, report } from './support/timing';

const RUNS = Number(process.env.TUTTI_RUNS ?? 1_000_000);
/** The other runs come from `tutti-bench`, which starts them faster but sets no date. */
const DATED_RUNS = Math.min(RUNS, 20_000);
/** Nobody clicks sooner after a page has loaded. */
const REACTION_MS = 500;
const WORKFLOWS = 20;
const CLIENTS = 100;
/** The run dates cover the months that the calendar shows first. */
const DAYS = 180;

const workflowId = (index: number) => `history_${index % WORKFLOWS}`;

async function fillHistory(node: Node) {
  for (let i = 0; i < WORKFLOWS; i++)
    await node.push(
      `workflow: {id: ${workflowId(i)}, owner: ana, run_strategy: PARALLEL, jobs: [job: {id: a, type: noop}]}`,
    );
  let next = 0;
  const client = async () => {
    while (next < DATED_RUNS) {
      const index = next++;
      const date = addDays(today(), -(Math.floor(index / WORKFLOWS) % DAYS));
      const params = {
        RUN_TS: { type: 'LONG', value: Date.parse(date) },
        customer: { type: 'LONG', value: index },
        region: { type: 'STRING', value: 'eu' },
      };
      const id = workflowId(index);
      // Playwright records each call of expect, so this loop makes none.
      const route = `/workflows/${id}/instances/${await node.start(id, params)}/runs/latest/status?wait_ms=60000`;
      const { status } = await node.get(route);
      if (status !== 'SUCCEEDED') throw new Error(`A run of ${id} is ${String(status)}.`);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  if (RUNS === DATED_RUNS) return;
  const load = `starts --flows ${RUNS - DATED_RUNS} --in-flight 200 --server ${node.url}`;
  await promisify(execFile)(join(BIN, 'tutti-bench'), load.split(' '));
}

test(`lists, search, timeline and calendar keep their budgets with ${RUNS} finished runs`, async ({
  page,
}) => {
  test.setTimeout(300_000 + 10 * RUNS);
  const node = await Node.launch();
  try {
    await fillHistory(node);
    for (const [name, href, content, budgetMs] of [
      ['Runs page', '/runs', '.p-runs [data-row]', 300],
      [
        'search for one of the oldest runs',
        '/runs?param=region=eu%20customer=7&trigger=manual',
        '.p-runs [data-row]',
        500,
      ],
      ['search by run date', `/runs?date=${addDays(today(), -1)}`, '.p-runs [data-row]', 500],
      [`timeline of ${Math.min(RUNS, 10_000)} runs`, '/', '.run-timeline path.ok', 500],
      ['calendar', `/w/${workflowId(0)}?tab=calendar`, 'button.day-done', 300],
    ] as const) {
      const times = [];
      for (let round = 0; round < 5; round++) {
        // Loading another page first leaves no response in the cache.
        await page.goto(`${node.url}/w`);
        await page.locator('main [data-row]').first().waitFor();
        await sleep(REACTION_MS);
        times.push(await clickToContent(page, href, [content]));
      }
      report(`${name} after the click, ms`, times, budgetMs);
    }
  } finally {
    await node.stop();
  }
});
