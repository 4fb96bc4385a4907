import { loadavg } from 'node:os';
import { expect, test } from './support';
import { clickToContent, report } from './support/timing';
import { manySteps } from './support/workflows';

test('a graph of 1,000 steps appears within 500 ms', async ({ page, node }) => {
  await node.push(manySteps('thousand', 1000));
  expect(await node.run('thousand')).toBe('SUCCEEDED');
  const times = [];
  for (let round = 0; round < 5; round++) {
    // Loading another page first leaves no response and no layout in the cache.
    await page.goto('/w');
    await page.locator('main a[href^="/w/thousand"]').first().waitFor();
    times.push(await clickToContent(page, '/w/thousand/1', ['.node[title=table_0]']));
  }
  console.log(`load average: ${loadavg()[0]?.toFixed(1)}`);
  report('graph of 1,000 steps after the click, ms', times, 500);
});
