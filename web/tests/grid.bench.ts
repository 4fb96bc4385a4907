import { loadavg } from 'node:os';
import { expect, region, test } from './support';
import { daysAgo } from './support/shop';
import { clickToContent, report } from './support/timing';

const STORES = 100;
const DAYS = Math.ceil(Number(process.env.TUTTI_GRID_CELLS ?? 50_000) / STORES);
const CELLS = (DAYS * STORES).toLocaleString('en');

test(`a grid of ${CELLS} partitions appears within 500 ms`, async ({ page, node }) => {
  const stores = Array.from({ length: STORES }, (_, i) => `store-${i}`);
  await node.call('POST', '/signal-declarations', {
    signal: { name: 'stock', partitions: { day: 'daily', store: stores } },
  });
  // Each partition has its own run and input, which the server has to compare.
  await node.push(`workflow: {id: stock, owner: ana, run_strategy: parallel, workflow_concurrency: 100,
    start_on: {counts: {day: $day, store: $store}},
    jobs: [job: {id: load, type: noop, announce: {stock: {day: $day, store: $store}}}]}`);
  for (let days = DAYS; days > 0; days--) {
    const day = daysAgo(days);
    await Promise.all(
      stores.map((store) =>
        node.call('POST', '/signals', { name: 'counts', params: { day, store } }),
      ),
    );
    await expect
      .poll(() => node.get('/partitions/grid?signal=stock&first=1'))
      .toMatchObject({ columns: [{ date: day, states: 'p'.repeat(STORES) }] });
  }
  const times = [];
  for (let round = 0; round < 5; round++) {
    await page.goto('/s');
    await page.locator('main a[href="/s/stock"]').waitFor();
    const start = performance.now();
    times.push(await clickToContent(page, '/s/stock', ['[role=gridcell]']));
    await expect(region(page, 'Partitions')).toContainText(`${CELLS} present`);
    console.log(`all partitions loaded, ms: ${(performance.now() - start).toFixed()}`);
  }
  console.log(`load average: ${loadavg()[0]?.toFixed(1)}`);
  report(`first screen of ${CELLS} partitions after the click, ms`, times, 500);
});
