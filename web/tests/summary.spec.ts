// The pages of the runs of sdk/python/tests/test_run_summary.py, which checks the server's summary
// of each against its workflow.
import type { Page } from '@playwright/test';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type {
  Iteration,
  IterationDurations,
  NodeSummary,
  Paged,
  Progress,
  RunSummary,
} from '../src/api/types';
import {
  button,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  Node,
  region,
  test,
} from './support';
import { BIN, installed } from './support/node';

const PYTHON = installed('python', 'python');
const START_RUNS = `import pathlib, sys, test_run_summary, tutti
node = tutti.Client(sys.argv[1])
node.url = sys.argv[1]
test_run_summary.start_runs(node, pathlib.Path(sys.argv[2]))`;
const TUTORIAL_FAILURE = 'describe [2012-08]: ZeroDivisionError';

const execute = promisify(execFile);

// The IDs of these workflows are not unique among the tests, so they have their own node.
let node: Node;

test.beforeAll(async () => {
  node = await Node.launch('--shards', '1', '--process-slots', '1', '--python', PYTHON);
  const paths = ['../sdk/python/src', '../sdk/python/tests', '../test/e2e'];
  const PYTHONPATH = paths.map((path) => resolve(path)).join(delimiter);
  await execute(PYTHON, ['-c', START_RUNS, node.server, node.folder], {
    env: { ...process.env, PYTHONPATH, TUTTI_BIN: BIN, TUTTI_PYTHON: PYTHON },
  });
});

test.afterAll(() => node.stop());

const summaryOf = (workflow: string, instance: number) =>
  node.get<NodeSummary>(`/workflows/${workflow}/instances/${instance}/runs/1/tree/summary`);

const fact = (page: Page, name: string) =>
  region(page, 'Progress').locator(`dt:text-is("${name}") + dd`);

/** The page rounds a duration of seconds to a tenth. */
function expectDuration(text: string, ms: number) {
  const [, number, unit] = /^([\d.]+) (ms|s)\b/.exec(text) ?? [];
  const [factor, tolerance] = unit === 'ms' ? [1, 0] : [1000, ms < 9950 ? 50 : 500];
  expect(Math.abs(Number(number) * factor - ms), text).toBeLessThanOrEqual(tolerance + 1e-6);
}

async function expectRunPage(page: Page, summary: NodeSummary) {
  const { logical_time, inputs, timing, failure } = summary;
  await expect(fact(page, 'Run date')).toHaveText(logical_time?.text ?? 'missing');
  await expect(link(page, `version ${summary.workflow_version_id}`)).toBeVisible();
  const values = region(page, 'Params').locator('.params > dl');
  await expect(values.locator('dt')).toHaveText(inputs.map(({ name }) => name));
  await expect(values.locator('dd > code')).toHaveText(
    inputs.map(({ text }) => text.replaceAll('"', '')),
  );
  await expect(page.locator('.why.bad > p')).toHaveText(failure ? [failure.text] : []);
  if (summary.status === 'CREATED') {
    await expect(fact(page, 'Waited').getByTitle(/^queue /)).toBeVisible();
    await expect(fact(page, 'Worked')).toHaveCount(0);
  } else if (summary.status !== 'IN_PROGRESS' && timing) {
    expectDuration(await fact(page, 'Worked').innerText(), timing.worked_ms);
    if (timing.waited_ms) expectDuration(await fact(page, 'Waited').innerText(), timing.waited_ms);
  }
}

test('the list and the page of each run show the summary of the server', async ({ page }) => {
  const { elements: runs } = await node.get<Paged<RunSummary>>('/runs');
  expect(runs.map((run) => run.workflow_id)).toEqual(
    expect.arrayContaining(['rain', 'tasks', 'queued']),
  );
  await page.goto(`${node.url}/runs`);
  for (const { workflow_id: workflow, workflow_instance_id: instance } of runs)
    await test.step(`${workflow}/${instance}`, async () => {
      const summary = await summaryOf(workflow, instance);
      const name = link(page, `${workflow}/${instance}`);
      const cells = page.getByRole('row').filter({ has: name }).getByRole('cell');
      await expect(cells.nth(1)).toHaveText(summary.logical_time?.text ?? 'missing');
      if (summary.failure) await expect(cells.nth(6)).toHaveText(summary.failure.text);
      if (summary.timing && ['SUCCEEDED', 'FAILED'].includes(summary.status))
        expectDuration(await cells.nth(5).innerText(), summary.timing.worked_ms);
      await name.click();
      await link(page, 'Params').click();
      await expectRunPage(page, summary);
      await page.getByRole('link', { name: 'Runs', exact: true }).first().click();
    });
});

test('a failure in a loop reads the same on each page, and leads to its traceback', async ({
  page,
}) => {
  await page.goto(node.url);
  const attention = region(page, 'Needs attention');
  await expect(attention).toContainText(TUTORIAL_FAILURE);
  await attention
    .getByRole('listitem')
    .filter({ hasText: 'no rates' })
    .getByText('Show the runs')
    .first()
    .click();
  await expect(attention).toContainText('parent/1 for 2026-01-05 13:00 UTC, in call/load');
  await link(page, 'rain/1').click();
  await expect(page.getByRole('note')).toContainText(TUTORIAL_FAILURE);
  await link(page, 'See why').click();
  await expect(region(page, 'Iterations')).toBeVisible();
  await expect(page.getByRole('note')).toContainText(TUTORIAL_FAILURE);
  await expectAccessible(page);
  await expectFitsPhone(page);
  await link(page, 'See traceback').click();
  await expect(region(page, 'Reason')).toContainText(TUTORIAL_FAILURE);
  await expect(region(page, 'Traceback')).toContainText('File "flows.py"');
  await expectAccessible(page);
});

test('generated steps and params are hidden until the user asks for them', async ({ page }) => {
  await page.goto(`${node.url}/w/search/2?tab=timeline`);
  const names = page.locator('.timeline [data-row]');
  await expect(names).toHaveText([/^invert#/, /^invert#/, /^invert#/]);
  await button(page, 'Generated').click();
  await expect(names).toHaveText(['result', /^invert#/, /^invert#/, /^invert#/]);
  await link(page, 'Params').click();
  const name = region(page, 'Params').getByText('RUN_TS', { exact: true });
  await expect(name).toBeHidden();
  await region(page, 'Params')
    .getByText(/^\d+ generated$/)
    .click();
  await expect(name).toBeVisible();
});

test('the timeline shows the wait for a process slot apart from the work', async ({ page }) => {
  const script = `until test -e ${node.folder}/released; do sleep 0.1; done; sleep 1.2`;
  const job = (id: string) => `job: {id: ${id}, type: shell, script: '${script}', transition: []}`;
  await node.push(
    `{tutti: 2, workflow: {id: slots, owner: ana, jobs: [${job('a')}, ${job('b')}]}}`,
  );
  await page.goto(`${node.url}/w/slots/${await node.start('slots')}?tab=timeline`);
  await expect(page.locator('.line', { hasText: 'Running' })).toHaveCount(2);
  await expect(page.locator('.line', { hasText: 'waiting' })).toHaveCount(1);
  await writeFile(join(node.folder, 'released'), '');
  await node.ended('slots', 1);
  const { steps } = await node.get<Progress>('/workflows/slots/instances/1/runs/1/progress');
  const { step_id, timing } = steps.find((step) => (step.timing?.waited_ms ?? 0) > 1000) ?? {};
  const row = page.locator(`.line:has([data-row="${step_id}"])`);
  await expect(row).toContainText('waited');
  expectDuration(await row.locator('.worked').innerText(), timing?.worked_ms ?? NaN);
  const [wait, work] = await Promise.all(
    ['i.pending', 'i.ok'].map((bar) => row.locator(`.tl > ${bar}`).boundingBox()),
  );
  if (!wait || !work || !timing) throw new Error('The row lacks a bar.');
  expect(wait.x + wait.width).toBeCloseTo(work.x, 0);
  expect(wait.width / work.width).toBeCloseTo(timing.waited_ms / timing.worked_ms, 1);
});

test('the durations of a loop omit the wait for a process slot', async ({ page }) => {
  await node.push(`{tutti: 2, workflow: {id: slot_loop, owner: ana, jobs: [foreach: {id: all,
    loop_params: {n: [1, 2]}, jobs: [job: {id: a, type: shell, script: sleep 1}]}]}}`);
  await node.run('slot_loop');
  const route = '/workflows/slot_loop/instances/1/runs/1/steps/all/iterations';
  const { elements } = await node.get<Paged<Iteration>>(`${route}?sort=-worked`);
  const { p99_ms } = await node.get<IterationDurations>(`${route}/durations?measure=worked`);
  await page.goto(`${node.url}/w/slot_loop/1/all`);
  await link(page, 'Slowest').click();
  for (const { name, timing } of elements) {
    const cell = page.locator('a.r', { hasText: name }).getByTitle(/^worked/);
    expectDuration(await cell.innerText(), timing?.worked_ms ?? NaN);
  }
  expectDuration(await page.locator('.took b.soft').nth(1).innerText(), p99_ms ?? NaN);
});

test('the link of the panel names its step, in a browser and in a command', async ({ page }) => {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  async function summaryAt(url: string) {
    const env = { ...process.env, TUTTI_SERVER: node.url };
    const { stdout } = await execute(join(BIN, 'tutti'), ['get', url, '-o', 'json'], { env });
    return (JSON.parse(stdout) as { summary: NodeSummary }).summary;
  }
  const { failure: call } = await summaryOf('search', 1);
  for (const [path, expected] of [
    ['traced/2/invert', { step_id: 'invert', workflow_instance_id: 2 }],
    ['stores/1/all/region=eu,store=8/fit', { step_id: 'fit', workflow_instance_id: 2 }],
    [
      `search/1/${encodeURIComponent(call?.path ?? '')}`,
      { step_id: 'invert', workflow_id: call?.workflow_id },
    ],
  ] as const) {
    await page.goto(`${node.url}/w/${path}`);
    await expect(page).toHaveURL(/\?node=/);
    await button(page, 'Copy link').click();
    const copied = () => page.evaluate(() => navigator.clipboard.readText());
    await expect.poll(copied).toBe(`${node.url}/w/${path}`);
    expect(await summaryAt(await copied())).toMatchObject(expected);
  }
  expect(await summaryAt(`${node.url}/w/traced/2?node=invert`)).toMatchObject({ kind: 'run' });
});
