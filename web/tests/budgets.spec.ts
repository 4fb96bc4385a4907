import type { Page } from '@playwright/test';
import { button, expect, link, Node, region, test } from './support';
import { manySteps } from './support/workflows';

/** What scripts, typed arrays and elements take. The benchmark measures the whole process. */
async function memoryOf(page: Page) {
  const session = await page.context().newCDPSession(page);
  const heap = await session.send('Runtime.getHeapUsage');
  return heap.totalSize + heap.backingStorageSize + heap.embedderHeapUsedSize;
}

/** The bytes received for each URL, including API responses. Polling adds nothing. */
async function transfers(page: Page) {
  const entries = await page.evaluate(() =>
    performance
      .getEntries()
      .filter((entry) => entry instanceof PerformanceResourceTiming)
      .map(({ name, transferSize }) => [name, transferSize] as const),
  );
  return new Map(entries.toReversed());
}

test('the first load transfers under 300 KB, all of it from the node', async ({ page }) => {
  // The home page of the shared node would load the runs of other tests.
  const node = await Node.launch('--shards', '1');
  try {
    await page.goto(node.url);
    await expect(button(page, 'Create the sample project')).toBeVisible();
    await expect.poll(async () => [...(await transfers(page)).keys()].join()).toContain('.woff2');
    const sizes = await transfers(page);
    expect([...sizes.values()].reduce((sum, size) => sum + size)).toBeLessThan(300_000);
    expect([...sizes.keys()].filter((url) => !url.startsWith(node.url))).toEqual([]);
    const licenses = await page.request.get(`${node.url}/licenses.txt`);
    expect(await licenses.text()).toMatch(/## react .*## Inter /s);
  } finally {
    await page.close();
    await node.stop();
  }
});

test('a million iterations take under 200 MB, one stream, and few small events @nightly', async ({
  page,
  node,
}) => {
  await node.push(`workflow: {id: million, owner: budget, jobs: [foreach: {id: fit, concurrency: 5,
    ranges: {i: {from: 0, to: 1000000}}, jobs: [job: {id: a, type: sleep, sleep_seconds: 1}]}]}`);
  const session = await page.context().newCDPSession(page);
  const streams = new Set<string>();
  const sizes: number[] = [];
  await session.send('Network.enable');
  session.on('Network.loadingFailed', ({ requestId }) => streams.delete(requestId));
  session.on('Network.eventSourceMessageReceived', ({ requestId, data }) => {
    streams.add(requestId);
    sizes.push(data.length);
  });
  const begin = Date.now();
  await page.goto(`/w/million/${await node.start('million')}/fit`);
  await expect(page.getByRole('img', { name: /^Mosaic/ })).toBeVisible();
  await expect.poll(() => sizes.length).toBeGreaterThan(12);

  // Each of the two streams opens with a round of events.
  expect(sizes.length).toBeLessThanOrEqual(4 * (2 + (Date.now() - begin) / 1000));
  expect(Math.max(...sizes)).toBeLessThan(10_000);
  await expect.poll(() => streams.size).toBe(1);
  expect(await page.locator('*').count()).toBeLessThan(2000);
  expect(await memoryOf(page)).toBeLessThan(200e6);
  await node.call('PUT', '/workflows/million/actions/stop');
});

test('a run of 1,000 steps draws fewer than 400 boxes and rows, also on a phone @nightly', async ({
  page,
  node,
}) => {
  await node.push(manySteps('thousand', 1000, { type: 'sleep', sleep_seconds: 900 }));
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto(`/w/thousand/${await node.start('thousand')}`);
  await expect(page.locator('.node.n-run')).toBeInViewport();
  expect(await page.locator('.node').count()).toBeLessThan(400);
  await page.getByLabel('Find in graph').fill('table_999');
  await expect(page.locator('.node[title=table_998]')).toBeInViewport();
  await button(page, 'Fit').click();
  await expect(page.locator('.node')).toHaveCount(1000);
  await link(page, 'Timeline').click();
  await page.locator('[data-row]').first().waitFor();
  expect(await page.locator('[data-row]').count()).toBeLessThan(400);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  expect(await memoryOf(page)).toBeLessThan(200e6);
  await page.getByLabel('Find steps by name or value').fill('table_999');
  await expect(region(page, 'Steps and timeline').locator('a')).toHaveText([/table_999/]);
  await node.call('PUT', '/workflows/thousand/actions/stop');
});
