import type { Page } from '@playwright/test';
import { execSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import type { Iteration, Paged } from '../src/api/types';
import {
  button,
  chooseStepAction,
  dialogButton,
  expect,
  expectAccessible,
  link,
  region,
  test,
  type Node,
} from './support';
import { BIN } from './support/node';

test('a run says why it waits, its buttons end each wait, and a stop asks first', async ({
  page,
  node,
}) => {
  await node.call('POST', '/tag-permits', { tag: 'run_gate', max_allowed: 0 });
  await node.push(`workflow: {id: waits, owner: run, dag: sequential, jobs: [
    job: {id: gated, type: noop, tags: [run_gate]},
    job: {id: long, type: sleep, sleep_seconds: 900}]}`);
  await page.goto('/w/waits');
  await button(page, 'Pause').click();
  await expect(page.getByText('The workflow is paused')).toBeVisible();
  await button(page, 'Start').click();
  await page.getByRole('note').getByRole('button', { name: 'Resume', exact: true }).click();
  await button(page, 'Resume and run the queue').click();
  await expect(page.getByRole('note')).toContainText('tutti limit set run_gate 1');
  await expect(page.getByRole('group', { name: 'Graph' })).toContainText('for limit');
  await expectAccessible(page, { always: true });

  await button(page, 'Raise the limit to 1…').click();
  await button(page, 'Raise the limit to 1').click();
  await link(page, 'Timeline').click();
  await expect(region(page, 'Steps and timeline')).toContainText(/long.*Running/);
  await button(page, 'Stop…').click();
  await expect(page.getByRole('dialog')).toContainText('This stops 1 step');
  await button(page, 'Stop').click();
  await button(page, 'Restart the rest').click();
  await dialogButton(page, 'Restart').click();
  await expect(page.locator('.node[title=gated]')).toContainText('Kept by the restart');
  await link(page, 'Timeline').click();
  await expect(page.getByText('kept by the restart')).toBeVisible();
  await region(page, 'Steps and timeline').getByText('long').click();
  await chooseStepAction(page, 'Skip…');
  await button(page, 'Skip').click();
  expect(await node.ended('waits', 1)).toBe('SUCCEEDED');
});

test('a step shows its attempts, finds a line in a long log, and is retried by a key @nightly', async ({
  page,
  node,
}) => {
  await node.push(`
workflow:
  id: talks
  owner: run
  jobs:
    - job:
        id: load
        type: shell
        retry: {errors: 1, backoff: 1s}
        script: |
          [ -e ${node.folder}/mended ] && echo '{"rows": 41}' > $$TUTTI_OUTPUT && exit
          [ $step_attempt_id = 1 ] && seq -f 'row %g.' 100000
          echo reading; echo "OSError: attempt $step_attempt_id" >&2; exit 1`);
  await node.run('talks');
  await page.goto('/w/talks/1/load');
  const chosen = page.locator('#log [aria-current]');
  await button(page, 'First error').click();
  await expect(chosen).toContainText('OSError: attempt 2');
  await expectAccessible(page);

  await page.getByRole('link', { name: 'Attempt 1' }).click();
  await expect(page.getByText('row 100000.')).toBeInViewport();
  await link(page, 'Beginning').click();
  await link(page, 'Later').click();
  await expect(page.getByText('row 501.')).toBeInViewport();
  await page.getByRole('searchbox').fill('row 4000');
  await expect(page.getByText('11 matching lines')).toBeVisible();
  await page.locator('.log-line', { hasText: 'row 40000.' }).getByRole('link').click();
  await expect(page.getByText('row 39999.')).toBeInViewport();
  await page.reload();
  await expect(chosen).toContainText('row 40000.');

  await writeFile(`${node.folder}/mended`, '');
  await page.keyboard.press('r');
  await dialogButton(page, 'Restart').click();
  await expect(page.locator('.title')).toContainText('Succeeded');
  await link(page, 'Values').click();
  await expect(region(page, 'Outputs')).toContainText('rows41');

  // An earlier run offers no action, which would hit the latest one.
  await page.goto('/w/talks/1.1/load?q=OSError&stream=stderr');
  await expect(link(page, 'Go to the latest attempt')).toBeVisible();
  await expect(button(page, /Restart|Skip…/)).toHaveCount(0);
  await expect(page.locator('#log')).toBeVisible();
  const command = String(await button(page, 'Copy as CLI').getAttribute('title'));
  const env = { PATH: BIN, TUTTI_SERVER: node.server };
  expect(String(execSync(command, { env }))).toBe('OSError: attempt 2\n');

  // What the user may no longer see leaves the page.
  await page.route('**/progress', (route) =>
    route.fulfill({ status: 403, json: { message: 'no right' } }),
  );
  await node.run('talks');
  await expect(page.getByRole('alert')).toContainText('no right');
});

test('text of users stays text in pages, addresses and commands', async ({ page, node }) => {
  const text = `<img> a/b?c#d 5% 'é'`;
  const job = {
    id: 'say',
    type: 'shell',
    retry: { errors: 0 },
    script: 'echo "$$file" >&2; exit 1',
  };
  const foreach = { id: 'each', loop_params: { file: [text] }, jobs: [{ job }] };
  await node.push(
    JSON.stringify({
      workflow: { id: 'markup', owner: 'markup', description: text, jobs: [{ foreach }] },
    }),
  );
  await node.run('markup');
  const expectText = async () => {
    await expect(page.locator('#content')).toContainText(text);
    await expect(page.locator('main img')).toHaveCount(0);
  };
  for (const url of ['/?owner=markup', '/w/markup', '/w/markup/1', '/w/markup/1/each']) {
    await page.goto(url);
    await expectText();
  }
  await page.goto(`/w/markup/1/each/${encodeURIComponent(`file=${text}`)}/say`);
  await expect(page.locator('#log')).toContainText(text);
  await expectText();
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await button(page, 'Copy as CLI').click();
  await expect
    .poll(() => page.evaluate(() => navigator.clipboard.readText()))
    .toBe(String.raw`tutti logs markup 1 'each[file=<img> a/b?c#d 5% '\''é'\'']' say`);
});

test('a step in a loop is followed, killed, and retried with the mended version', async ({
  page,
  node,
}) => {
  const push = (script: string) =>
    node.push(`workflow: {id: hangs, owner: run, jobs: [foreach: {id: each, loop_params: {n: [1]},
    jobs: [job: {id: work, type: shell, script: "${script}"}]}]}`);
  await push(
    `echo begun; until [ -e ${node.folder}/more ]; do sleep 0.2; done; seq -f 'part %g.' 300; exec sleep 200`,
  );
  await page.goto(`/w/hangs/${await node.start('hangs')}/each/n=1/work`);
  const log = page.locator('#log');
  await expect(log).toContainText('begun');
  await writeFile(`${node.folder}/more`, '');
  await expect(log.getByText('part 300.')).toBeInViewport();

  await chooseStepAction(page, 'Kill…');
  await button(page, 'Kill').click();
  await node.ended('hangs', 1);
  await push('echo mended');
  await button(page, 'Restart step with version 2').click();
  await dialogButton(page, 'Restart').click();
  await expect(log).toContainText('mended');
});

/** Opens the iteration of an inner loop, or what is `below` it. Its step waits, and then fails. */
async function openInner(page: Page, node: Node, id: string, below = '') {
  await node.push(`workflow: {id: ${id}, owner: run, jobs: [foreach: {id: outer, loop_params: {m: [1]},
    jobs: [foreach: {id: inner, loop_params: {n: [1]}, jobs: [job: {id: gated, type: shell,
    retry: {errors: 0}, wait_for: {run/${id}: {day: 1}}, script: "echo no price >&2; exit 1"}]}]}]}`);
  await node.start(id);
  // The end of an inner iteration is no event. That of the whole run must not stand in for one.
  await page.route('**/api/v3/events', () => undefined);
  // Nor must the clock, which asks for the reasons every five seconds.
  await page.addInitScript(() => {
    const every = window.setInterval;
    Object.assign(window, {
      setInterval: (run: () => void, ms: number) => (ms === 5000 ? 0 : every(run, ms)),
    });
  });
  // The step has to wait already when the reasons are read.
  const iterations = (route: string) => node.get<Paged<Iteration>>(`${route}/iterations`);
  await expect(async () => {
    const [outer] = (await iterations(`/workflows/${id}/instances/1/runs/1/steps/outer`)).elements;
    const [inner] = (
      await iterations(`/workflows/${outer?.workflow_id}/instances/1/runs/1/steps/inner`)
    ).elements;
    const why = await node.get(`/workflows/${inner?.workflow_id}/instances/1/runs/1/why`);
    expect(JSON.stringify(why)).toContain(`run/${id}`);
  }).toPass();
  await page.goto(`/w/${id}/1/outer/m=1/inner/n=1${below}`);
  const waits = page.getByRole('note').filter({ hasText: `run/${id}` });
  await expect(waits).toBeVisible();
  return waits;
}

test('an iteration of an inner loop says why it failed, not why it waited', async ({
  page,
  node,
}) => {
  const waits = await openInner(page, node, 'inner-fails');
  await node.call('POST', '/signals', { name: 'run/inner-fails', params: { day: 1 } });
  await expect(region(page, 'Reason')).toContainText('no price');
  await expect(waits).toHaveCount(0);
});

test('a stopped step in an inner loop no longer says why it waits', async ({ page, node }) => {
  const waits = await openInner(page, node, 'inner-stops', '/gated');
  await node.call('PUT', '/workflows/inner-stops/actions/stop');
  await expect(page.locator('.title')).toContainText('Stopped');
  await expect(waits).toHaveCount(0);
});
