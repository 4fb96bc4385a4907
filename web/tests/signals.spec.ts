import { expect, expectAccessible, test } from './support';

test('a signal shows which event is missing, and what announcing it starts', async ({
  page,
  node,
}) => {
  await node.push(
    'workflow: {id: sig_report, owner: sig, signal_triggers: [{definitions: {sig/daily: {}}}], jobs: [{job: {id: a, type: noop}}]}',
  );
  await node.push(
    'workflow: {id: sig_waits, owner: sig, jobs: [{job: {id: a, type: noop, wait_for: {sig/daily: {day: 7}}}}]}',
  );
  await node.start('sig_waits');
  await page.goto('/s?q=sig/');
  await page.getByRole('link', { name: 'sig/daily' }).click();
  await expect(page.getByText('sig_waits/1 waits for day=7')).toBeVisible();
  await expect(page.getByRole('group', { name: 'Lineage' })).toContainText('missing');

  await page.getByRole('button', { name: 'Announce…' }).click();
  await page.getByLabel('Params').fill('day=7');
  await page.getByRole('button', { name: 'Announce', exact: true }).click();
  await expect(page.getByRole('region', { name: 'Last events' })).toContainText('sig_report/1');
  expect(await node.ended('sig_waits', 1)).toBe('SUCCEEDED');
  await expectAccessible(page);
});
