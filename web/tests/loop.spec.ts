import type { Page } from '@playwright/test';
import { writeFile } from 'node:fs/promises';
import {
  dialogButton,
  expect,
  expectAccessible,
  gate,
  region,
  pressAtOnce,
  test,
  watchToasts,
  type Node,
} from './support';

const forecast = (id: string, mended = false) => `
workflow:
  id: ${id}
  owner: loops
  jobs:
    - foreach:
        id: fit
        max_failures: all
        loop_params: {store: [1, 2, 3], sku: [a, b, c]}
        jobs:
          - job:
              id: model
              type: shell
              retry: {errors: 0}
              script: |
                ${mended} && exit 0
                [ $store = 2 ] && { echo "<b>no rows</b> in part $loop_index" >&2; exit 1; }
                [ $store$sku != 3c ] || { echo "no price" >&2; exit 1; }
`;

async function openForecast(page: Page, node: Node, id: string) {
  await node.push(forecast(id));
  await node.run(id);
  await page.goto(`/w/${id}/1/fit`);
  await expect(page.getByRole('heading', { name: '4 failures, 2 causes' })).toBeVisible();
}

const mosaic = (page: Page) => page.getByRole('img', { name: /^Mosaic/ });
const rows = (page: Page) =>
  page.getByRole('group', { name: 'List of iterations' }).getByRole('link');

/** The 3 × 3 cells on the canvas, row by row: F where one is red. */
const drawn = (page: Page) =>
  mosaic(page).evaluate((canvas: HTMLCanvasElement) =>
    [1, 3, 5]
      .map((y) =>
        [1, 3, 5]
          .map((x) => {
            const [red = 0, green = 0] =
              canvas
                .getContext('2d')
                ?.getImageData((canvas.width * x) / 6, (canvas.height * y) / 6, 1, 1).data ?? [];
            return red > 2 * green ? 'F' : '.';
          })
          .join(''),
      )
      .join(' '),
  );

test('a cause shows in mosaic and table, and keys lead to its step @nightly', async ({
  page,
  node,
}) => {
  await openForecast(page, node, 'loop-seen');
  await expect(rows(page)).toHaveCount(4);
  await expect.poll(() => drawn(page)).toBe('... FFF ..F');
  await expect(page.getByText('All have store=2')).toBeVisible();
  await expectAccessible(page, { always: true });

  await page.getByRole('link', { name: /^<b>no rows<\/b>/ }).click();
  await expect(rows(page)).toHaveCount(3);
  await expect.poll(() => drawn(page)).toBe('... FFF ...');
  await page.goBack();
  await page.getByRole('searchbox').fill('sku=c store=1');
  await expect(rows(page)).toHaveText([/store=1, sku=c.*Succeeded/]);

  await mosaic(page).focus();
  for (const key of ['f', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
  await expect(page).toHaveURL(/fit\/store=2,sku=b\?node=model$/);
});

test('no key is lost in table or mosaic, however late the page is rendered', async ({
  page,
  node,
}) => {
  await node.push(`workflow: {id: loop-keys, owner: loops, jobs: [foreach: {id: fit, concurrency: 1,
    ranges: {a: {from: 0, to: 20}, b: {from: 0, to: 20}}, jobs: [job: {id: a, type: sleep, sleep_seconds: 900}]}]}`);
  await page.goto(`/w/loop-keys/${await node.start('loop-keys')}/fit`);
  await rows(page).first().focus();
  const focused = page.locator(':focus');
  await pressAtOnce(page, [...'jjjkj']);
  await expect(focused).toHaveAttribute('data-row', '3');

  // The keys go on while the row that they lead to is not loaded.
  const rowsCome = gate();
  await page.route(/iterations\?.*offset=100/, (route) =>
    rowsCome.opened.then(() => route.fallback()),
  );
  await pressAtOnce(page, [...'j'.repeat(110)]);
  for (const key of 'kkj') await page.keyboard.press(key);
  rowsCome.open();
  await expect(focused).toHaveAttribute('data-row', '112');

  await mosaic(page).focus();
  await pressAtOnce(page, ['ArrowDown', 'ArrowDown', 'ArrowRight']);
  await expect(page).toHaveURL(/at=22$/);

  // One key comes when the address changes, and one when the page has learnt of that.
  await page.evaluate(() => {
    const down = () =>
      document.activeElement?.dispatchEvent(
        new KeyboardEvent('keydown', { key: 'ArrowDown', bubbles: true }),
      );
    const { pushState } = history;
    history.pushState = (...given) => {
      history.pushState = pushState;
      history.pushState(...given);
      down();
      requestAnimationFrame(() => requestAnimationFrame(down));
    };
    down();
  });
  await expect(page).toHaveURL(/at=25$/);
  await node.call('PUT', '/workflows/loop-keys/actions/stop');
});

test('a search that is typed just before a link is followed stays with its page', async ({
  page,
  node,
}) => {
  await openForecast(page, node, 'loop-left');
  const stepComes = gate();
  await page.route('**/progress', (route) => stepComes.opened.then(() => route.fallback()));
  await rows(page)
    .first()
    .evaluate((row: HTMLElement) => {
      document.querySelector<HTMLElement>('[type=search]')?.focus();
      document.execCommand('insertText', false, 'sku=a');
      row.click();
    });
  await expect(mosaic(page)).toBeHidden();
  stepComes.open();
  await expect(region(page, 'Step model')).toBeVisible();
  await expect(page).toHaveURL(/\?node=model$/);
});

test('the mosaic is of statuses that were asked for before the address was resolved', async ({
  page,
  node,
}) => {
  await node.push(forecast('loop-early'));
  await node.run('loop-early');
  await page.route('**/runs/1/steps/fit/iterations/status', (route) => route.abort());
  const statuses = page.waitForResponse('**/iterations/status');
  await page.route('**/progress', (route) => statuses.then(() => route.fallback()));
  await page.goto('/w/loop-early/1/fit');
  await expect(rows(page)).toHaveCount(4);
  await expect.poll(() => drawn(page)).toBe('... FFF ..F');
});

test('the causes are read again if the statuses are the first to tell of the end', async ({
  page,
  node,
}) => {
  await node.push(`workflow: {id: loop-last, owner: loops, jobs: [foreach: {id: fit, loop_params: {n: [1]},
    jobs: [job: {id: a, type: shell, retry: {errors: 0},
      script: "until [ -e ${node.folder}/loop-last ]; do sleep 0.2; done; echo no price >&2; exit 1"}]}]}`);
  await node.start('loop-last');
  await expect
    .poll(() =>
      node.get('/workflows/loop-last/instances/1/runs/1/steps/fit/iterations').catch(String),
    )
    .toMatchObject({ elements: [{ status: 'IN_PROGRESS' }] });
  const ended = gate();
  await page.route('**/iterations/status', (route) => ended.opened.then(() => route.fallback()));
  const causes = page.waitForResponse('**/failures');
  await page.goto('/w/loop-last/1/fit');
  await causes;
  await expect(page.getByRole('link', { name: 'Params and attempts' })).toBeVisible();
  await writeFile(`${node.folder}/loop-last`, '');
  await node.ended('loop-last', 1);
  ended.open();
  await expect(page.getByRole('heading', { name: '1 failure, 1 cause' })).toBeVisible();
});

test('one cause is retried with the mended version, then the rest', async ({ page, node }) => {
  await openForecast(page, node, 'loop-mend');
  await node.push(forecast('loop-mend', true));
  const versionComes = gate();
  await page.route('**/versions/default', (route) =>
    versionComes.opened.then(() => route.fallback()),
  );
  await page.reload();
  const toasts = await watchToasts(page);
  // Until the page knows the newer version, a restart would default to the old one.
  await expect(page.getByRole('button', { name: 'Restart 3' })).toBeDisabled();
  versionComes.open();
  await page.getByRole('button', { name: 'Restart 3' }).click();
  await expect(page.getByLabel('Use the active version 2')).toBeChecked();
  await expect(region(page, 'Plan')).toContainText('Runs 8 iterations');
  await page.getByLabel('Keep the finished work of fit').check();
  await expect(region(page, 'Plan')).toContainText('Runs 3 iterations');
  await dialogButton(page, 'Restart').click();
  await expect.poll(toasts).toContain('3 iterations restarted');
  await expect(page.getByRole('button', { name: 'Succeeded 8' })).toBeVisible();
  await expect.poll(() => drawn(page)).toBe('... ... ..F');
  await node.ended('loop-mend', 1);
  await expect(page.getByRole('button', { name: 'Restart 1 failure' })).toBeEnabled();
  await page.keyboard.press('r');
  await dialogButton(page, 'Restart').click();
  await expect(page.getByRole('button', { name: 'Succeeded 9' })).toBeVisible();
});

test('a running loop of a million is followed, scrolled, zoomed and stopped @nightly', async ({
  page,
  node,
}) => {
  await node.push(`
workflow:
  id: loop-large
  owner: loops
  jobs:
    - foreach:
        id: fit
        concurrency: 2
        ranges: {store: {from: 0, to: 500}, sku: {from: 0, to: 2000}}
        jobs: [job: {id: model, type: sleep, sleep_seconds: 1}]
`);
  await page.goto(`/w/loop-large/${await node.start('loop-large')}/fit`);
  const succeeded = page.getByRole('button', { name: /^Succeeded/ });
  await expect(succeeded).not.toHaveText((await succeeded.textContent()) ?? '');

  await expect(rows(page).first()).toContainText('store=0, sku=0');
  await page
    .getByRole('group', { name: 'List of iterations' })
    .evaluate((list) => list.scrollTo(0, list.scrollHeight));
  await expect(rows(page).last()).toContainText('store=499, sku=1999');
  expect(await rows(page).count()).toBeLessThan(20);
  await rows(page).last().focus();
  for (let i = 0; i < 12; i++) await page.keyboard.press('k');
  await expect(page.locator(':focus')).toContainText('store=487, sku=1999');

  await page.getByRole('searchbox').fill('store=318 sku=1042');
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL(/zoom=.*at=521319/);
  const picture = () => mosaic(page).evaluate((canvas: HTMLCanvasElement) => canvas.toDataURL());
  const open = async (address: string) => {
    await page.goto(address);
    await expect(page.getByRole('status').getByText('store=318, sku=1042')).toBeVisible();
  };
  const closeUp = page.url();
  await mosaic(page).press('-');
  await expect(page).not.toHaveURL(closeUp);
  const farther = page.url();
  await open(farther);
  const zoomedOut = await picture();
  // A worker paints what moves, and without its file the page does.
  for (const blocked of [false, true]) {
    if (blocked) await page.context().route('**/paintWorker*', (route) => route.abort());
    await open(closeUp);
    expect(await picture()).not.toBe(zoomedOut);
    await mosaic(page).press('-');
    await expect.poll(picture).toBe(zoomedOut);
    await expect(page).toHaveURL(farther);
    const painters = () => page.workers().filter((each) => /paint/.test(each.url()));
    await expect.poll(painters).toHaveLength(blocked ? 0 : 1);
  }
  await mosaic(page).press('0');
  await expect(page).not.toHaveURL(/zoom=/);

  await page.getByRole('button', { name: 'Stop…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).click();
  await expect(page.locator('.title')).toContainText('Stopped');
});

test('a run is running while one of its iterations waits for a retry', async ({ page, node }) => {
  await node.push(`workflow: {id: loop-retrying, owner: loop, jobs: [foreach: {id: each, concurrency: 2, loop_params: {i: [1, 2]},
    jobs: [job: {id: a, type: shell, script: 'test $i = 2 && sleep 600'}]}]}`);
  await node.start('loop-retrying');
  await expect
    .poll(async () =>
      JSON.stringify(await node.get('/workflows/loop-retrying/instances/1/runs/1/why')),
    )
    .toContain('waiting for a retry');
  await page.goto('/w/loop-retrying/1');
  await expect(page.getByRole('main')).toContainText(/Run date.*waiting for a retry/);
  await expect(page.locator('.title .badge')).toHaveText('Running');
  for (const list of ['/runs?workflow=loop-retrying', '/w?q=loop-retrying']) {
    await page.goto(list);
    await expect(page.getByRole('row', { name: /loop-retrying/ })).toContainText('Running');
  }
  await node.call('PUT', '/workflows/loop-retrying/actions/stop');
});
