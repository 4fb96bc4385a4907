// The budgets of the interface while a large loop runs:
//   TUTTI_ITERATIONS=1000000 TUTTI_BIN=../build/release/bin npm run benchmark -- loop
// Browser and node share the machine, so at full speed each takes processor time from the other.
import type { Browser, Page } from '@playwright/test';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Progress } from '../src/api/types';
import { expect, Node, test } from './support';
import { clickToContent, report } from './support/timing';

const STORES = 500;
const SKUS = Math.ceil(Number(process.env.TUTTI_ITERATIONS ?? 1_000_000) / STORES);
const RUN = '/workflows/large/instances/1/runs/1';
const LOOP_PAGE = '/w/large/1/fit';
/** Nobody clicks sooner after a page has come. */
const REACTION_MS = 500;
const WINDOW_MS = 6000;
/** Loading the page is not what is measured. */
const SETTLE_MS = 1000;
const JOBS = {
  '1,000 a second': 'type: sleep, sleep_seconds: 1',
  'full speed': 'type: noop',
};
const MOSAIC = 'canvas[role=img]';

/** Each measurement has a node of its own, because a fuller store is slower. */
async function withLoop<T>(page: Page, job: string, measure: (node: Node) => Promise<T>) {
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
        concurrency: 1000
        ranges: {store: {from: 0, to: ${STORES}}, sku: {from: 0, to: ${SKUS}}}
        jobs: [job: {id: model, ${job}}]
`);
    await node.start('large');
    return await measure(node);
  } finally {
    await page.goto('about:blank');
    await node.stop();
  }
}

/**
 * Script, style and layout of each frame while keys zoom all the way in and out, with the pictures
 * that a worker has delivered in it.
 */
const zoomFrames = (page: Page) =>
  page.locator(MOSAIC).evaluate(async (canvas: HTMLCanvasElement) => {
    const context = canvas.getContext('2d') as CanvasRenderingContext2D;
    const put = context.putImageData.bind(context);
    let [pictures, putting] = [0, 0];
    context.putImageData = (image: ImageData) => {
      const begin = performance.now();
      put(image, 0, 0);
      putting += performance.now() - begin;
      pictures++;
    };
    const times = [];
    const start = performance.now();
    for (const key of '++++++------'.repeat(10)) {
      putting = 0;
      await new Promise(requestAnimationFrame);
      const begin = performance.now() - putting;
      canvas.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
      // React renders what a key has changed in a microtask.
      await Promise.resolve();
      canvas.getBoundingClientRect();
      times.push(performance.now() - begin);
    }
    return { times, picturesPerSecond: (1000 * pictures) / (performance.now() - start) };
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

for (const [pace, job] of Object.entries(JOBS))
  test(`pages, frames and memory keep their budgets while the loop runs at ${pace}`, ({
    page,
    browser,
  }) =>
    withLoop(page, job, async (node) => {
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
          await sleep(REACTION_MS);
          times.push(await clickToContent(page, href, [...content]));
        }
      report('home after the click, ms', home, 300);
      report('loop page after the click, ms', loop, 300);
      const { times, picturesPerSecond } = await zoomFrames(page);
      console.log(`pictures a second while zooming: ${picturesPerSecond.toFixed(0)}`);
      report('95 of 100 frames while zooming, ms', times, 16, 0.95);
      expect
        .soft((await node.get(`${RUN}/status`)).status, 'the loop ran all the while')
        .toBe('IN_PROGRESS');
      report('memory of the tab, MB', [await tabMegabytes(browser)], 200);
    }));

/** Iterations a second in the next window; nothing if the loop ends before the window does. */
async function rateInWindow(node: Node) {
  const ended = async () => {
    const { now, steps, end_time } = await node.get<Progress>(`${RUN}/progress`);
    return { now, count: steps[0]?.foreach?.counts.SUCCEEDED ?? 0, end_time };
  };
  const before = await ended();
  await sleep(WINDOW_MS);
  const after = await ended();
  return after.end_time
    ? undefined
    : (1000 * (after.count - before.count)) / (after.now - before.now);
}

// The machine wavers and a fuller store is slower, so the page is opened and closed in turn.
test('an open loop page hardly slows the loop', async ({ page }) => {
  const rates = { closed: [] as number[], open: [] as number[] };
  for (const first of [0, 1])
    await withLoop(page, JOBS['full speed'], async (node) => {
      for (let turn = first; ; turn++) {
        const state = turn % 2 ? 'open' : 'closed';
        await page.goto(state === 'open' ? node.url + LOOP_PAGE : 'about:blank');
        if (state === 'open') await page.locator(MOSAIC).waitFor();
        await sleep(SETTLE_MS);
        const rate = await rateInWindow(node);
        if (rate === undefined) break;
        console.log(`page ${state}: ${rate.toFixed(0)} iterations a second`);
        rates[state].push(rate);
      }
    });
  const mean = (values: number[]) => values.reduce((sum, x) => sum + x, 0) / values.length;
  report('fewer iterations a second, %', [100 * (1 - mean(rates.open) / mean(rates.closed))], 5);
});
