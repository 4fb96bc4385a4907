import { writeFile } from 'node:fs/promises';
import {
  button,
  dialogButton,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  region,
  test,
} from './support';

test('the runs that an outage failed are restarted together @nightly', async ({ page, node }) => {
  const workflows = ['outage.orders', 'outage.stock'];
  for (const id of workflows) {
    await node.push(`workflow: {id: ${id}, owner: outage, jobs: [job: {id: load, type: shell, retry: {errors: 0},
      script: 'test -e ${node.folder}/database || { echo "<b>connection refused</b>" >&2; exit 1; }'}]}`);
    for (let i = 0; i < 2; i++) await node.run(id);
  }
  await page.goto('/runs?owner=outage');
  await page.getByLabel('Status').selectOption('Failed');
  await page.getByLabel('Finished').selectOption('Last hour');
  await expect(page).toHaveURL('/runs?owner=outage&status=failed,timed_out&since=1h');
  const rows = region(page, 'Runs').locator('tbody tr');
  await expect(rows).toHaveText(Array(4).fill(/Failed.*<b>connection refused<\/b>/));

  await writeFile(`${node.folder}/database`, '');
  // The rows of the previous filter look the same but are disabled, and `press` does not wait.
  await expect(page.getByLabel('Finished')).toHaveValue('1h');
  await expect(page.getByLabel('Select all')).toBeEnabled();
  await page.getByLabel('Select all').press('Space');
  await page.getByLabel('Select outage.stock/1.1').press('Space');
  await expect(button(page, 'Stop…')).toBeDisabled();
  await expectAccessible(page);
  await expectFitsPhone(page);
  await button(page, 'Restart 3 runs…').press('Enter');
  await expect(region(page, 'Plan').getByRole('listitem')).toHaveText([
    'outage.orders/1Runs load, and keeps 0 resultsversion 1',
    /outage.orders\/2/,
    /outage.stock\/2/,
  ]);
  await expectAccessible(page);
  await expectFitsPhone(page);
  await dialogButton(page, 'Restart').click();
  await expect(region(page, 'Results')).toContainText('Finished: 3 done');
  await button(page, 'Close').press('Enter');
  await expect(button(page, 'Restart…')).toBeDisabled();
  const statuses = [];
  for (const id of workflows) statuses.push(await node.ended(id, 1), await node.ended(id, 2));
  expect(statuses).toEqual(['SUCCEEDED', 'SUCCEEDED', 'FAILED', 'SUCCEEDED']);
  await expect(region(page, 'Runs').locator('tbody input:enabled')).toHaveCount(1);
});

test('a bulk stop leaves out a newer run, and is found again with its results', async ({
  page,
  node,
}) => {
  await node.push(
    'workflow: {id: slow_load, owner: bulk_stop, jobs: [job: {id: a, type: sleep, sleep_seconds: 900}]}',
  );
  for (let i = 0; i < 3; i++) await node.start('slow_load');
  await page.goto('/runs?owner=bulk_stop');
  await expect(link(page, 'slow_load/3')).toBeVisible();
  await page.getByLabel('Select all').check();
  await button(page, 'Stop 3 runs…').click();
  await node.start('slow_load');
  await dialogButton(page, 'Stop').click();
  await expect(region(page, 'Results')).toBeVisible();
  await page.goto('/runs');
  await link(page, 'Bulk actions').click();
  await link(page, 'Stop 3 runs').first().click();
  await expect(region(page, 'Results')).toContainText(/Finished: 3 done.*slow_load\/2/);
  await expectAccessible(page);
  for (const instance of [1, 2, 3]) expect(await node.ended('slow_load', instance)).toBe('STOPPED');
  expect((await node.get('/workflows/slow_load/instances/4')).status).toMatch(/CREATED|PROGRESS/);
  await node.call('PUT', '/workflows/slow_load/actions/stop');
});
