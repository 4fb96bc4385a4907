import { readFile, writeFile } from 'node:fs/promises';
import {
  button,
  chooseStepAction,
  dialogButton,
  expect,
  expectAccessible,
  expectFitsPhone,
  region,
  test,
  watchRequests,
} from './support';

const shell = (id: string, script: string, keys = '') =>
  `job: {id: ${id}, type: shell, retry: {errors: 0}, ${keys} script: '${script}'}`;

test('a restart runs with the values that its form shows, and keeps the chosen steps', async ({
  page,
  node,
}) => {
  const file = `${node.folder}/shown`;
  const load = shell(
    'load',
    `echo $table $target $batch >> ${file}; false`,
    'target: prod, batch: 100,',
  );
  await node.push(
    `workflow: {id: shown, owner: plans, table: a, dag: sequential, jobs: [${shell('prep', 'echo $table')}, ${load}]}`,
  );
  await node.run('shown');
  const plan = region(page, 'Plan');
  const field = (name: string) => page.getByRole('dialog').locator(`[name=${name}]`);
  const restart = async (run: number) => {
    await dialogButton(page, 'Restart').click();
    await expect(page.getByRole('dialog')).toBeHidden();
    await node.ended('shown', 1);
    await page.goto(`/w/shown/1.${run}/load`);
    await chooseStepAction(page, 'Restart step with params…');
    return (await readFile(file, 'utf8')).split('\n').at(-2);
  };
  await page.goto('/w/shown/1');
  await button(page, 'Restart with params…').click();
  await field('table').fill('b');
  await expect(plan).toContainText('Step [prep] runs again, because the params [table]');
  await page.getByLabel('Keep the finished work of prep').check();
  await expect(plan).toContainText(/tableb changed.*was a.*load.*are kept 1prep/);
  await expectAccessible(page);
  await expectFitsPhone(page);
  expect(await restart(2)).toBe('b prod 100');
  await expect(page.locator('.node[title=prep]')).toContainText('Kept by the restart');

  await field('target').fill('staging');
  expect(await restart(3)).toBe('b staging 100');
  await expect(field('target')).toHaveValue('staging');
  await field('batch').fill('10');
  expect(await restart(4)).toBe('b staging 10');
  await button(page, 'Reset target').click();
  await expect(field('target')).toHaveValue('prod');
  expect(await restart(5)).toBe('b prod 10');
});

test('a step in a loop runs with the override that its form shows @nightly', async ({
  page,
  node,
}) => {
  const loops = {
    each: 'foreach: {loop_params: {i: [0]}',
    until: 'while: {condition: i < 1, loop_params: {i: 0}',
  };
  for (const [id, loop] of Object.entries(loops)) {
    const file = `${node.folder}/${id}`;
    const load = shell('load', `echo $table $target >> ${file}; false`, 'target: prod,');
    await node.push(
      `workflow: {id: ${id}, owner: plans, table: a, jobs: [${loop}, id: l, jobs: [${load}]}]}`,
    );
    await node.run(id);
    for (const isFirst of [true, false]) {
      await page.goto(`/w/${id}/1/l/1/load`);
      await chooseStepAction(page, 'Restart step with params…');
      for (const [name, value] of Object.entries({ table: 'b', target: 'staging' })) {
        const field = page.getByRole('dialog').locator(`[name=${name}]`);
        await (isFirst ? field.fill(value) : expect(field).toHaveValue(value));
      }
      await dialogButton(page, 'Restart').click();
      await expect(page.getByRole('dialog')).toBeHidden();
      await node.ended(id, 1);
    }
    expect(await readFile(file, 'utf8')).toBe('a prod\nb staging\nb staging\n');
  }
});

test('a restart shows RUN_TS as a time, and keeps it exact', async ({ page, node }) => {
  await node.push(
    'workflow: {id: timed, owner: plans, table: a, jobs: [job: {id: a, type: noop}]}',
  );
  const time = Date.parse('2026-10-25T01:30:07.123Z');
  await node.run('timed', { RUN_TS: { type: 'LONG', value: time } });
  await page.goto('/w/timed/1');
  await button(page, 'Restart with params…').click();
  await page.locator('[name=table]').fill('b');
  await expect(region(page, 'Plan')).toContainText('RUN_TS2026-10-25 01:30:07 UTC');
  await expect(page.getByLabel('RUN_TS')).toHaveCount(0);
  await dialogButton(page, 'Restart').click();
  await expect(page.getByRole('dialog')).toBeHidden();
  await node.ended('timed', 1);
  expect(await node.get('/workflows/timed/instances/1/runs/2')).toMatchObject({
    params: { RUN_TS: { evaluated_result: time }, table: { evaluated_result: 'b' } },
  });
});

test('the dollars of a query survive repeated restarts', async ({ page, node }) => {
  const url = `sqlite:///${node.folder}/absent/shop.db`;
  await node.call('POST', '/connections', { connection: { name: 'dollars', url } });
  const query = (path: string) => `select json_extract(doc, '$.${path}') from absent`;
  await node.push(
    `workflow: {id: dollars, owner: plans, jobs: [job: {id: a, type: Sql, retry: {errors: 0, platform: 0}, sql: {connection: dollars, query: "${query('a')}"}}]}`,
  );
  await node.run('dollars');
  const field = page.getByRole('dialog').locator('[name="sql.query"]');
  await page.goto('/w/dollars/1/a');
  await chooseStepAction(page, 'Restart step with params…');
  await expect(field).toHaveValue(query('a'));
  await field.fill(query('b'));
  for (const run of [2, 3]) {
    await dialogButton(page, 'Restart').click();
    await expect(page.getByRole('dialog')).toBeHidden();
    await node.ended('dollars', 1);
    expect(await node.get('/workflows/dollars/instances/1/steps/a')).toMatchObject({
      workflow_run_id: run,
      params: { sql: { evaluated_result: { query: query('b') } } },
    });
    await page.goto(`/w/dollars/1.${run}/a`);
    await chooseStepAction(page, 'Restart step with params…');
  }
  await button(page, 'Reset sql.query').click();
  await expect(field).toHaveValue(query('a'));
});

test('an outdated page or plan changes nothing, and says who was faster', async ({
  page,
  node,
}) => {
  const script = `test -e ${node.folder}/bank && echo paid >> ${node.folder}/paid`;
  await node.push(`workflow: {id: outdated, owner: plans, jobs: [${shell('pay', script)}]}`);
  await node.run('outdated');
  const retryElsewhere = async () => {
    await node.call('POST', '/workflows/outdated/instances/1/steps/pay/actions/restart', {
      restart_policy: 'RESTART_FROM_INCOMPLETE',
    });
    await node.ended('outdated', 1);
  };
  const conflict = page.getByRole('dialog').getByRole('alert');
  const loaded = watchRequests(page);
  await page.goto('/w/outdated/1/pay');
  await button(page, 'Restart step').waitFor();
  await page.keyboard.press('p');
  // A refresh that started before the pause could still show the retry.
  await loaded();
  await retryElsewhere();
  await button(page, 'Restart step').click();
  await expect(conflict).toContainText(/is 2, not 1.*ana/);
  await expect(dialogButton(page, 'Restart')).toBeDisabled();
  await button(page, 'Show the new plan').click();
  await expect(page.getByRole('dialog')).toContainText(/after a change by ana.*creates attempt 3/);

  await writeFile(`${node.folder}/bank`, '');
  await retryElsewhere();
  await dialogButton(page, 'Restart').click();
  await expect(conflict).toContainText(/is 3, not 2.*ana/);
  expect(await node.get('/workflows/outdated/instances/1')).toMatchObject({ workflow_run_id: 3 });
  expect(await readFile(`${node.folder}/paid`, 'utf8')).toBe('paid\n');
});

test('the iterations of a running loop are not retried twice', async ({ page, node }) => {
  const file = `${node.folder}/iterations`;
  const body = shell('pay', `test $i = 1 || sleep 600; echo $i >> ${file}; false`);
  await node.push(
    `workflow: {id: live, owner: plans, jobs: [foreach: {id: each, max_failures: all, concurrency: 2, loop_params: {i: [1, 2]}, jobs: [${body}]}]}`,
  );
  await node.start('live');
  const loop = '/workflows/live/instances/1/runs/1/steps/each';
  const failedAfter = async (lines: string) => {
    await expect.poll(() => readFile(file, 'utf8')).toBe(lines);
    await expect.poll(() => node.get(`${loop}/failures`)).toMatchObject({ failed: 1 });
  };
  await page.goto('/w/live/1/each');
  await button(page, 'Restart 1 failure').click();
  await expect(region(page, 'Plan')).toContainText('Runs 1 iteration');
  await node.call('POST', `${loop}/actions/restart`, {});
  await failedAfter('1\n1\n');
  await dialogButton(page, 'Restart').click();
  await button(page, 'Show the new plan').click();
  await dialogButton(page, 'Restart').click();
  await expect(page.getByRole('dialog')).toBeHidden();
  await failedAfter('1\n1\n1\n');
  await node.call('PUT', '/workflows/live/actions/stop');
});

test('all runs can be stopped although new ones keep coming', async ({ page, node }) => {
  await node.push('workflow: {id: flood, owner: plans, jobs: [job: {id: a, type: noop}]}');
  await node.call('PUT', '/workflows/flood/actions/pause');
  for (let i = 0; i < 2; i++) await node.start('flood');
  await page.goto('/w/flood');

  await button(page, 'Stop all…').click();
  await expect(region(page, 'Plan').getByRole('link')).toHaveText(['flood/1', 'flood/2']);
  await node.start('flood');
  await button(page, 'Stop all').click();
  await button(page, 'Stop all, including new runs').click();
  for (const instance of [1, 2, 3]) expect(await node.ended('flood', instance)).toBe('STOPPED');
});
