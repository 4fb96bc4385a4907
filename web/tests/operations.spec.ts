import { writeFile } from 'node:fs/promises';
import type { FailureCauses } from '../src/api/types';
import {
  button,
  chooseStepAction,
  dialogButton,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  openMenu,
  region,
  test,
} from './support';

test('the 20 runs of an outage are restarted together, and another failure is acknowledged', async ({
  page,
  node,
}) => {
  const failing = (id: string, script: string) =>
    node.push(
      `workflow: {id: ${id}, owner: on_call, jobs: [job: {id: load, type: shell, retry: {errors: 0}, script: '${script}'}]}`,
    );
  const workflows = Array.from({ length: 10 }, (_, i) => `warehouse.table_${i}`);
  await Promise.all(
    workflows.map(async (id) => {
      await failing(
        id,
        `test -e ${node.folder}/warehouse || { echo "<b>connection refused</b> after ${id.endsWith('0') ? 7 : 9} tries" >&2; exit 1; }`,
      );
      await node.run(id);
      await node.run(id);
    }),
  );
  await failing('fx_rates', 'echo "KeyError: currency" >&2; exit 1');
  await node.run('fx_rates', { RUN_DATE: { type: 'STRING', value: '20200304' } });
  const causeSizes = async () =>
    (await node.get<FailureCauses>('/failures?owner=on_call')).causes.map(
      ({ runs }) => runs.length,
    );
  await expect.poll(causeSizes).toEqual([20, 1]);

  await page.goto('/?owner=on_call');
  await expect(region(page, 'Needs attention').getByRole('listitem')).toHaveText([
    /20 runs of 10 workflows(?=.*<b>connection refused<\/b> after 7 tries 2 runs).*9 tries 18 runs/,
    /fx_rates\/1 for 2020-03-04.*KeyError: currency/,
  ]);
  await page.getByText('Show the runs').press('Enter');
  await expect(link(page, 'warehouse.table_9/1')).toBeVisible();
  await expectAccessible(page);
  await expectFitsPhone(page);
  await writeFile(`${node.folder}/warehouse`, '');
  await button(page, 'Restart 20 runs').click();
  await dialogButton(page, 'Restart').click();
  await expect(region(page, 'Results')).toContainText('Finished: 20 done');
  await button(page, 'Close').click();
  await expect
    .poll(async () => (await node.get('/runs?owner=on_call&status=succeeded&first=50')).elements)
    .toHaveLength(20);

  await link(page, 'fx_rates/1').click();
  await expect(region(page, 'Progress')).toContainText('Run date2020-03-04');
  await button(page, 'Add note for fx_rates/1').press('Enter');
  await page.getByLabel('Text', { exact: true }).fill('<i>The vendor knows</i>');
  await button(page, 'Save').press('Enter');
  await expect(page.getByText('Note by ana: <i>The vendor knows</i>')).toBeVisible();
  await button(page, 'Acknowledge').click();
  await expect(page.getByText('Acknowledged by ana')).toBeVisible();
  await expect.poll(causeSizes).toEqual([]);
  await button(page, 'Undo acknowledgement').click();
  await expect.poll(causeSizes).toEqual([1]);

  await page.goto('/runs?owner=on_call');
  await page.getByLabel('Select fx_rates/1.1').check();
  await button(page, 'Acknowledge 1 run…').click();
  await button(page, 'Acknowledge').click();
  await button(page, 'Close').click();
  await expect(page.getByRole('row', { name: /fx_rates/ })).toContainText(
    /2020-03-04Failed, acknowledged.*<i>The vendor knows<\/i>/,
  );
});

test('a selection spans the pages of the run list @nightly', async ({ page, node }) => {
  await node.push('workflow: {id: piled_up, owner: pages, jobs: [job: {id: a, type: noop}]}');
  await node.call('PUT', '/workflows/piled_up/actions/pause');
  await Promise.all(Array.from({ length: 52 }, () => node.start('piled_up')));
  const listed = async (status: string) =>
    (await node.get(`/runs?owner=pages&status=${status}&first=100`)).elements;
  await expect.poll(() => listed('queued')).toHaveLength(52);
  await page.goto('/runs?owner=pages');
  const boxes = page.locator('tbody input');
  await boxes.first().check();
  await link(page, 'Next page').click();
  await expect(boxes).toHaveCount(2);
  await page.getByLabel('Select all').check();
  await expect(button(page, 'Stop 3 runs…')).toBeEnabled();
  await button(page, 'Select on all pages').click();
  await button(page, 'Stop 52 runs…').click();
  await expect(region(page, 'Plan')).toContainText('20 of 52 shown');
  await button(page, 'Stop').click();
  await expect.poll(() => listed('stopped')).toHaveLength(52);
});

test('approvals are answered with typed values', async ({ page, node }) => {
  await node.push(`workflow: {id: release, owner: approver, amount: 100, jobs: [job: {id: ship, approval: {prompt: "<b>Ship it?</b>",
    approvers: [ana], inputs: {percent: {type: integer, default: 10}, region: {choices: [eu, us]}, notify: boolean}}}]}`);
  await node.start('release');
  await expect
    .poll(() => node.get('/approvals?owner=approver'))
    .toHaveProperty('elements.length', 1);
  await page.goto('/?owner=approver');
  await expect(region(page, 'Needs attention')).toContainText('<b>Ship it?</b>');
  await button(page, 'Approve…').press('Enter');
  await expect(region(page, 'Values to approve')).toContainText('amount100');
  await page.getByLabel('percent').fill('half');
  await page.getByLabel('region').selectOption('us');
  await page.getByLabel('notify').selectOption('false');
  await button(page, 'Approve').click();
  await expect(page.getByRole('dialog').getByRole('alert')).toContainText('percent');
  await expectAccessible(page);
  await expectFitsPhone(page);
  await page.getByLabel('percent').fill('50');
  await page.keyboard.press('Enter');
  expect(await node.ended('release', 1)).toBe('SUCCEEDED');
  expect((await node.get('/workflows/release/instances/1/steps/ship')).params).toMatchObject({
    percent: { evaluated_result: 50 },
    region: { evaluated_result: 'us' },
    notify: { evaluated_result: false },
  });

  await node.call('POST', '/workflows/release/instances/1/actions/restart', {
    restart_policy: 'RESTART_FROM_INCOMPLETE',
    run_params: { amount: { type: 'LONG', value: 999 } },
  });
  await page.goto('/w/release/1');
  await expect(page.locator('.title .badge')).toHaveText('Waiting');
  await expect(button(page, 'Approve…')).toBeVisible();
  await page.getByRole('note').getByRole('link', { name: 'ship' }).click();
  await expect(page).toHaveURL('/w/release/1?node=ship');
  await button(page, 'Reject…').click();
  await expect(region(page, 'Values to approve')).toContainText(/again.*run 2.*amount999/);
  await button(page, 'Reject').click();
  expect(await node.ended('release', 1)).toBe('FAILED');
});

test('a workflow is retried, restarted with other params, deactivated and deleted @nightly', async ({
  page,
  node,
}) => {
  await node.push(`{extra_info: {ticket: DATA-7}, workflow: {id: batches, owner: ana, size: 1,
    jobs: [job: {id: a, type: shell, script: "test $size = 2", retry: {errors: 1, backoff: 1h}}]}}`);
  await page.goto('/w/batches');
  await page.getByLabel('Run date', { exact: true }).fill('2020-05-06');
  await button(page, 'Start').click();
  await expect(region(page, 'Progress')).toContainText('Run date2020-05-06');
  await button(page, 'Retry now').click();
  await dialogButton(page, 'Retry now').click();
  await button(page, 'Restart with params…').click();
  await page.getByLabel('size').fill('2');
  await dialogButton(page, 'Restart').click();
  await expect(page.locator('.title .badge')).toHaveText('Succeeded');

  await page.goto('/w/batches/1/a');
  await chooseStepAction(page, 'Restart step with params…');
  await page
    .getByRole('dialog')
    .getByLabel(/^script/)
    .fill('true');
  await dialogButton(page, 'Restart').click();
  await expect
    .poll(() => node.get('/workflows/batches/instances/1'))
    .toMatchObject({ workflow_run_id: 3, status: 'SUCCEEDED' });
  expect((await node.get('/workflows/batches/instances/1/steps/a')).params).toMatchObject({
    script: { evaluated_result: 'true' },
  });

  await page.goto('/w/batches');
  await openMenu(page);
  await button(page, 'Disable…').click();
  await button(page, 'Disable').click();
  await expect(page.locator('.title')).toContainText('Disabled');
  await button(page, 'Add a schedule').click();
  await page.getByLabel('Repeat').selectOption('Cron expression');
  await page.getByLabel('Expression', { exact: true }).fill('0 6 29 2 *');
  await button(page, 'Save schedule').click();
  await button(page, 'Remove…').waitFor();
  expect(await node.get('/workflows/batches/versions/2')).toMatchObject({
    is_active: false,
    metadata: { ticket: 'DATA-7' },
  });
  await button(page, 'Enable latest version 2').click();
  await expect(button(page, 'Enable latest version 2')).toBeHidden();
  await button(page, 'Remove…').click();
  await button(page, 'Remove').click();
  await expect(region(page, 'Next starts')).toContainText('has no schedule');
  expect(await node.get('/workflows/batches/versions/3')).toMatchObject({ is_active: true });
  await openMenu(page);
  await button(page, 'Delete…').click();
  await button(page, 'Delete workflow').click();
  await expect(page).toHaveURL('/w');
  await expect(node.get('/workflows/batches/overview')).rejects.toThrow();
});

// Some of these take minutes to arise, so the test supplies the server's response.
test('home shows sources, sinks, missing workers and forecasts', async ({ page }) => {
  const run = { workflow_id: 'train', workflow_instance_id: 3, workflow_run_id: 1 };
  const elements = [
    { kind: 'source', workflow_id: '', source: 'orders.landed', message: 'No such directory' },
    { kind: 'source', workflow_id: '', source: 'stock.landed', message: 'Access denied' },
    { kind: 'sink', workflow_id: '', sink: 'catalog', message: 'HTTP 500' },
    { kind: 'no_worker', ...run, message: 'No worker is connected' },
    { kind: 'late', ...run, forecast_time: Date.now(), message: 'It is expected after 06:00' },
  ];
  await page.route('**/attention?*', (route) =>
    route.fulfill({ json: { counts: { attention: 5, running: 1, queued: 0 }, elements } }),
  );
  await page.goto('/?owner=nobody');
  await expect(region(page, 'Needs attention').getByRole('listitem')).toHaveText([
    /orders.landed\s+Source problem/,
    /stock.landed\s+Source problem/,
    /catalog\s+Sink problem/,
    /train\/3\s+No worker/,
    /train\/3\s+Expected to be late estimated end/,
  ]);
  await expect(link(page, 'catalog')).toHaveAttribute('href', '/admin/sinks');
});

test('enabling a workflow keeps its rollback', async ({ page, node }) => {
  for (const id of ['good', 'bad'])
    await node.push(`{tutti: 2, workflow: {id: undone, jobs: [job: {id: ${id}, type: noop}]}}`);
  await node.call('PUT', '/workflows/undone/versions/1/actions/activate');
  await node.call('PUT', '/workflows/undone/actions/deactivate');
  await page.goto('/w/undone');
  await button(page, 'Enable version 1').click();
  await expect(button(page, 'Enable latest version 2')).toBeHidden();
  expect(await node.get('/workflows/undone/overview')).toMatchObject({ active_version_id: 1 });
});
