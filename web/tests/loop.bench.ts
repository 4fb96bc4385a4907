// The budgets of the interface while a large loop runs:
//   TUTTI_ITERATIONS=1000000 TUTTI_BIN=../build/release/bin npm run benchmark -- loop
// The browser shares the machine with the node, so its own work counts as a slowdown too.
import type { Browser, Page } from '@playwright/test';
import { readFile } from 'node:fs/promises';
import type { Progress } from '../src/api/types';
import { expect, Node, test } from './support';

const STORES = 500;
const SKUS = Math.ceil(Number(process.env.TUTTI_ITERATIONS ?? 1_000_000) / STORES);
const RUN = '/workflows/large/instances/1/runs/1';
const LOOP_PAGE = '/w/large/1/fit';
const MOSAIC = 'canvas[role=img]';

/** Each measurement has a node of its own, because a fuller store is slower. */
async function withLoop<T>(page: Page, measure: (node: Node) => Promise<T>) {
  const node = await Node.launch();
  try {
    await node.push(`
workflow:
  id: large
  owner: ana
  step_concurrency: 1000
  jobs:
    - foreach:
        id: fit
        ranges: {store: {from: 0, to: ${STORES}}, sku: {from: 0, to: ${SKUS}}}
        jobs: [job: {id: model, type: noop}]
`);
    await node.start('large');
    return await measure(node);
  } finally {
    await page.goto('about:blank');
    await node.stop();
  }
}

async function iterationsPerSecond(node: Node) {
  for (;;) {
    await node.get(`${RUN}/status?wait_ms=60000`);
    const { status, start_time = 0, end_time } = await node.get<Progress>(`${RUN}/progress`);
    if (!end_time) continue;
    expect(status).toBe('SUCCEEDED');
    return (1000 * STORES * SKUS) / (end_time - start_time);
  }
}

/** From a click on a link to the frame after `content` is there and nothing is loading. */
const clickToContent = (page: Page, href: string, content: string[]) =>
  page.evaluate(
    async ({ href, content }) => {
      const link = document.body.appendChild(Object.assign(document.createElement('a'), { href }));
      const begin = performance.now();
      link.click();
      link.remove();
      while (
        !content.every((x) => document.querySelector(x)) ||
        document.querySelector('[aria-busy=true]')
      ) {
        if (performance.now() - begin > 20_000)
          throw new Error(`${href} shows no content. Has the loop ended already?`);
        await new Promise(requestAnimationFrame);
      }
      await new Promise((painted) => setTimeout(painted));
      return performance.now() - begin;
    },
    { href, content },
  );

/** Script, style and layout of each frame, while keys zoom all the way in and out. */
const zoomFrames = (page: Page) =>
  page.locator(MOSAIC).evaluate(async (canvas) => {
    const times = [];
    for (const key of '++++++------'.repeat(10)) {
      await new Promise(requestAnimationFrame);
      const begin = performance.now();
      canvas.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
      // React renders what a key has changed in a microtask.
      await Promise.resolve();
      canvas.getBoundingClientRect();
      times.push(performance.now() - begin);
    }
    return times;
  });

/** Private memory of the largest renderer, as the browser's task manager counts it on Linux. */
async function tabMegabytes(browser: Browser) {
  const session = await browser.newBrowserCDPSession();
  const { processInfo } = await session.send('SystemInfo.getProcessInfo');
  const renderers = processInfo.filter(({ type }) => type === 'renderer');
  const texts = await Promise.all(
    renderers.map(({ id }) => readFile(`/proc/${id}/status`, 'utf8')),
  );
  return Math.max(...texts.map((text) => Number(/RssAnon:\s*(\d+)/.exec(text)?.[1]) / 1024));
}

function report(what: string, values: number[], budget: number, quantile = 0.5) {
  const at = (part: number) =>
    values.toSorted((a, b) => a - b)[Math.floor(part * (values.length - 1))] ?? NaN;
  const spread =
    values.length > 1 ? `, median ${at(0.5).toFixed(1)}, worst ${at(1).toFixed(1)}` : '';
  console.log(`${what}: ${at(quantile).toFixed(1)} (budget ${budget}${spread})`);
  expect.soft(at(quantile), what).toBeLessThan(budget);
}

test('pages, frames and memory keep their budgets while the loop runs', ({ page, browser }) =>
  withLoop(page, async (node) => {
    const [home, loop]: [number[], number[]] = [[], []];
    const pages = [
      [home, '/', ['.p-home a[href^="/w/large"]']],
      [loop, LOOP_PAGE, [MOSAIC, '.p-loop [data-row]']],
    ] as const;
    for (let round = 0; round < 5; round++)
      for (const [times, href, content] of pages) {
        // Loading another page first leaves no answer in the cache.
        await page.goto(`${node.url}/w`);
        await page.locator('main a[href^="/w/large"]').first().waitFor();
        times.push(await clickToContent(page, href, [...content]));
      }
    report('home after the click, ms', home, 300);
    report('loop page after the click, ms', loop, 300);
    report('95 of 100 frames while zooming, ms', await zoomFrames(page), 16, 0.95);
    expect
      .soft((await node.get(`${RUN}/status`)).status, 'the loop ran all the while')
      .toBe('IN_PROGRESS');
    const zooming = await tabMegabytes(browser);
    await iterationsPerSecond(node);
    report('memory of the tab, MB', [Math.max(zooming, await tabMegabytes(browser))], 200);
  }));

test('an open loop page hardly slows the loop', async ({ page }) => {
  const sums = { closed: 0, open: 0 };
  for (const state of ['closed', 'open', 'open', 'closed'] as const) {
    const rate = await withLoop(page, async (node) => {
      if (state === 'open') {
        await page.goto(node.url + LOOP_PAGE);
        await page.locator(MOSAIC).waitFor();
      }
      return iterationsPerSecond(node);
    });
    console.log(`page ${state}: ${rate.toFixed(0)} iterations a second`);
    sums[state] += rate;
  }
  report('fewer iterations a second, %', [100 * (1 - sums.open / sums.closed)], 5);
});
