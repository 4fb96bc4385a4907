// The tasks of an on-call engineer, each from the home page. operations.spec.ts has the outage.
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
import { avoidMidnight, daysAgo } from './support/shop';

const shell = (script: string, more = {}) => ({
  id: 'main',
  type: 'shell',
  retry: { errors: 0 },
  script,
  ...more,
});
const workflow = (id: string, job: object, more = {}) =>
  JSON.stringify({ tutti: 1, workflow: { id, owner: id.split('.')[0], jobs: [{ job }], ...more } });

test.use({ viewport: { width: 1366, height: 768 } });

test('failures come first, with their total, and one restarts with another value', async ({
  page,
  node,
}) => {
  // The error is only an exit code, so each workflow is a cause of its own.
  const job = shell('#!/bin/sh\ntest $currency = EUR');
  for (let i = 0; i < 10; i++) {
    await node.push(workflow(`totals.w${i}`, job, { params: { currency: 'XXX' } }));
    await node.run(`totals.w${i}`);
  }
  await page.goto('/?owner=totals');
  const attention = region(page, 'Needs attention');
  await expect(attention).toContainText('10 failed runs, grouped by cause; 8 shown');
  await expect(region(page, 'Timeline')).toContainText('Failed10');
  await expect(attention.getByRole('listitem').last()).toBeInViewport();
  await expectAccessible(page);
  await expectFitsPhone(page);
  await attention.getByRole('listitem').filter({ hasText: 'w9' }).getByText('Restart').click();
  await page.getByRole('dialog').getByRole('textbox', { name: 'currency' }).fill('EUR');
  await dialogButton(page, 'Restart').click();
  await expect(page.locator('.title .badge')).toHaveText('Succeeded');
  for (let i = 0; i < 10; i++) await node.call('DELETE', `/workflows/totals.w${i}`);
});

test('the cause of a failure is found in a log of 19 MB @nightly', async ({ page, node }) => {
  const rows = "seq -f 'row %06g of the export was read, checked and written to disk' 150000";
  await node.push(
    workflow('long.export', shell(`${rows}; echo 'ERROR: disk quota exceeded'; ${rows}; exit 1`)),
  );
  await node.run('long.export');
  await page.goto('/?owner=long');
  await link(page, 'main').click();
  await button(page, /^First error/).click();
  await expect(page.locator('#log [aria-current]')).toContainText('ERROR: disk quota exceeded');
});

test('the home page names the error of a tool, not its last line @nightly', async ({
  page,
  node,
}) => {
  await node.push(workflow('cause.unpack', shell('tar xf backup.tar')));
  await node.run('cause.unpack');
  await page.goto('/?owner=cause');
  await expect(region(page, 'Needs attention')).toContainText('backup.tar: Cannot open');
});

test('a waiting run gets its signal and its approval @nightly', async ({ page, node }) => {
  const job = {
    id: 'ship',
    wait_for: { 'gated/go': { day: 7 } },
    approval: { prompt: 'Ship it?' },
  };
  await node.push(workflow('gated.release', job));
  await node.start('gated.release');
  await page.goto('/?owner=gated');
  await region(page, 'Running now').getByRole('link', { name: 'gated.release/1' }).click();
  await button(page, /^Send signal/)
    .first()
    .click();
  await page.getByRole('dialog').getByRole('button', { name: /^Send/ }).click();
  await button(page, 'Approve…').first().click();
  await dialogButton(page, 'Approve').click();
  expect(await node.ended('gated.release', 1)).toBe('SUCCEEDED');
});

test('late data leads to the failed run upstream, whose restart repairs it @nightly', async ({
  page,
  node,
}) => {
  await avoidMidnight();
  const broken = daysAgo(1).replaceAll('-', '');
  const script = `test $TARGET_RUN_DATE != ${broken} -o -e ${node.folder}/export || { echo 'ERROR: no export' >&2; exit 1; }`;
  const announce = (name: string, day: string) => ({ announce: { [name]: { day } } });
  await node.push(
    workflow('late.load', shell(script, announce('late/raw', '$TARGET_RUN_DATE')), {
      schedule: '0 0 * * *',
    }),
  );
  await node.push(
    workflow('late.report', shell('true', announce('late/report', '$day')), {
      params: { day: '20260101' },
      start_on: { 'late/raw': { day: '$day' } },
    }),
  );
  for (const name of ['late/raw', 'late/report'])
    await node.call('POST', '/signal-declarations', {
      signal: { name, partitions: { day: 'daily' }, freshness: '1s' },
    });
  try {
    await node.call('POST', '/workflows/late.load/actions/backfill', {
      from: daysAgo(2),
      to: daysAgo(0),
    });
    await page.goto('/s/late/raw');
    await expect(region(page, 'Partitions')).toContainText(/1 failed.*2 present/);
    await page.goto('/?all=1');
    await link(page, 'late/report').click();
    await expect(region(page, 'Failed runs')).toContainText(/late.load\/2.*ERROR: no export/);
    await expectAccessible(page);
    await expectFitsPhone(page);
    await writeFile(`${node.folder}/export`, '');
    await button(page, 'Restart').click();
    await dialogButton(page, 'Restart').click();
    await expect(page.locator('.title .badge')).toHaveText('On time');
  } finally {
    await node.call('PUT', '/workflows/late.load/actions/deactivate');
    for (const name of ['raw', 'report'])
      await node.call('DELETE', `/signal-declarations/late%2F${name}`);
  }
});

test('the next shift sees the note of a paused workflow beside Resume', async ({ page, node }) => {
  await node.push(workflow('shift.crawl', shell('true')));
  await node.run('shift.crawl');
  await page.goto('/w/shift.crawl');
  await button(page, 'Pause').click();
  await button(page, 'Add note for shift.crawl/1').click();
  await page.getByRole('dialog').getByLabel('Text').fill('Wait for the vendor');
  await dialogButton(page, 'Save').click();
  await expect(page.locator('.run-note')).toContainText('Wait for the vendor');
  await expectAccessible(page);
  await expectFitsPhone(page);
  for (let queued = 0; queued < 6; queued++) await node.start('shift.crawl');
  await page.goto('/?owner=shift');
  await expect(region(page, 'Needs attention')).toContainText(/Wait for the vendor.*Resume/);
  await node.call('PUT', '/workflows/shift.crawl/actions/stop');
  await node.call('PUT', '/workflows/shift.crawl/actions/resume');
});

test('a slow workflow leads to the outputs of its last runs @nightly', async ({ page, node }) => {
  const script = `printf '{"rows": "total-%s"}' $workflow_instance_id > $TUTTI_OUTPUT`;
  await node.push(workflow('bank.rates', shell(script)));
  await node.run('bank.rates');
  await node.run('bank.rates');
  await page.goto('/w?owner=bank&sort=duration');
  await expect(page.getByRole('navigation', { name: 'Projects' })).toBeVisible();
  await expect(page.getByRole('columnheader', { name: 'Duration' })).toBeVisible();
  await link(page, /^Succeeded/).click();
  await link(page, 'Results').click();
  await page.getByText('For the outputs of a step').getByRole('link').click();
  await expect(region(page, 'Step main')).toContainText('total-2');
  await link(page, 'Run 1: Succeeded').click();
  await expect(region(page, 'Step main')).toContainText('total-1');
});
