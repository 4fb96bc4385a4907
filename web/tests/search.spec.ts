import {
  button,
  dialogButton,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  Node,
  region,
  test,
} from './support';

const workflow = (
  id: string,
) => `workflow: {id: ${id}, owner: search, customer: none, region: eu, jobs: [job: {id: load,
  type: shell, retry: {errors: 0}, script: 'test $region = eu || { echo "<b>quota exceeded</b>" >&2; exit 1; }'}]}`;
const text = (value: string) => ({ type: 'STRING', value });

test('runs are found by parameter, error, date, trigger and time', async ({ page, node }) => {
  await node.push(workflow('find.load'));
  await node.run('find.load', { customer: text('Acme Inc') });
  await node.run('find.load', { customer: text('Acme Inc'), region: text('us') });
  await node.run('find.load', { RUN_TS: { type: 'LONG', value: Date.parse('2026-01-05') } });
  const rows = page.locator('main [data-row]');
  await page.goto('/runs?prefix=find.');
  await page.getByLabel('Parameters').fill('customer');
  await expect(region(page, 'Runs')).toContainText('NAME=VALUE');
  await page.getByLabel('Parameters').fill('customer="Acme Inc" region=eu');
  await expect(rows).toHaveText(['find.load/1']);
  await expect(button(page, 'Copy as CLI')).toHaveAttribute(
    'title',
    /--id-prefix find. --param 'customer=Acme Inc' --param region=eu$/,
  );
  await page.getByLabel('Parameters').clear();
  await page.getByLabel('Words in the error').fill('Exceeded quota');
  await expect(rows).toHaveText(['find.load/2']);
  await page.getByLabel('Words in the error').clear();
  await page.getByLabel('Run date').fill('2026-01-05');
  await expect(rows).toHaveText(['find.load/3']);
  await page.getByLabel('Trigger').selectOption('Schedule');
  await expect(rows).toHaveCount(0);
  await page.getByLabel('Trigger').selectOption('Manual');
  await expect(rows).toHaveCount(1);
  await page.getByLabel('Finished').selectOption('Custom range');
  await page.getByLabel('Until').fill('2020-07-01T12:00');
  await expect(page).toHaveURL(/until=2020-07-01T10%3A00Z/);
  await page.reload();
  await expect(page.getByLabel('Until')).toHaveValue('2020-07-01T12:00');
  await expect(region(page, 'Runs')).toContainText('No run matches');
  await expectAccessible(page);
  await expectFitsPhone(page);
});

test('an empty server gets a sample project, with a timeline, a tree and an environment @nightly', async ({
  page,
}) => {
  const node = await Node.launch('--shards', '2');
  try {
    await page.goto(node.url);
    await expect(page.locator('main h2')).toContainText(['Python', 'YAML', 'Move data']);
    await expectAccessible(page, { always: true });
    await expectFitsPhone(page);
    await button(page, 'Create the sample project').click();
    await expect(region(page, 'Needs attention')).toContainText('Unknown currency XXX');
    const lane = (name: string) =>
      region(page, 'Timeline').getByRole('listitem').filter({ hasText: name });
    await expect(lane('report').locator('path.ok')).toBeVisible();
    await expect(lane('orders').locator('path.idle')).toBeVisible();
    await expectFitsPhone(page);
    await lane('rates').locator('path.fail').hover();
    await expect(lane('rates').locator('.bars')).toHaveAttribute(
      'title',
      /sample.rates\/1: Failed/,
    );
    await lane('rates').locator('path.fail').click();
    await expect(page).toHaveURL(/\/w\/sample.rates\/1/);

    await node.call('POST', '/projects', { name: 'sales' });
    await node.call('PUT', '/environments/sales@staging', {});
    for (const id of ['sales.daily', 'sales.eu.load']) await node.push(workflow(id));
    const pushed = await page.request.post(`${node.server}/api/v3/workflows/yaml`, {
      headers: {
        'Tutti-Environment': 'sales@staging',
        'Content-Type': 'application/yaml',
        user: 'ana',
      },
      data: workflow('sales.draft'),
    });
    await expect(pushed).toBeOK();
    const rows = page.locator('main [data-row]');
    await page.goto(`${node.url}/w`);
    await expect(rows).toHaveCount(5);
    await expect(link(page, /^sample 1 failing.*3 in total/)).toBeVisible();
    await link(page, 'sales 2 in total').click();
    await link(page, 'eu 1 in total').click();
    await expect(rows).toHaveText(['sales.eu.load']);
    await page.getByLabel('Environment').selectOption('sales@staging');
    await expect(rows).toHaveText(['sales.draft']);
    await expectAccessible(page);
    await expectFitsPhone(page);
    await rows.click();
    await link(page, 'Runs').first().click();
    await expect(region(page, 'Runs')).toContainText('No run matches');
    await node.run('env--sales--staging.sales.draft', { region: text('us') });
    await expect(rows).toHaveText(['sales.draft/1']);
    await link(page, /^Home/).click();
    await expect(region(page, 'Needs attention').getByRole('listitem')).toHaveText([
      /quota exceeded/,
    ]);
    await expect(lane('draft')).toContainText('1 failed');

    await node.call('POST', '/connections', {
      connection: { name: 'dwh', url: 'sqlite:////live.db' },
    });
    await link(page, 'Connections').click();
    await expect(region(page, 'Connections')).toContainText('No connections');
    await button(page, 'New connection').click();
    await page.getByLabel('Name', { exact: true }).fill('dwh');
    await page.getByLabel('URL').fill('sqlite:////draft.db');
    await dialogButton(page, 'Save').click();
    await expect(page.locator('td code')).toHaveText(['sqlite:////draft.db']);
    await link(page, 'Secrets').click();
    await button(page, 'New secret').click();
    await page.getByLabel('Name', { exact: true }).fill('key');
    await page.getByLabel('Value').fill('swordfish');
    await dialogButton(page, 'Save').click();
    await expect(button(page, 'Replace key')).toBeVisible();
    await node.call('POST', '/signals', { name: 'env--sales--staging.ready' });
    await link(page, 'Catalog').click();
    await link(page, 'Signals').click();
    await expect(rows).toHaveText(['ready']);
    await page.getByLabel('Environment').selectOption('Production');
    await expect(page.getByText('What sales produces or uses')).toBeVisible();
    await button(page, 'Show all projects').click();
    await expect(rows).toHaveText(['sample/orders']);
    await link(page, 'Connections').click();
    await expect(page.locator('td code')).toHaveText(['sqlite:////live.db']);
    await link(page, 'Secrets').click();
    await expect(region(page, 'Secrets')).toContainText('No secrets');
  } finally {
    await node.stop();
  }
});

test('a large tree polls only the health of its workflows @nightly', async ({ page }) => {
  const node = await Node.launch('--shards', '2');
  try {
    await Promise.all(Array.from({ length: 201 }, (_, i) => node.push(workflow(`big.w${i}`))));
    let fullReads = 0;
    page.on(
      'request',
      (request) => (fullReads += Number(request.url().endsWith('/workflow-groups'))),
    );
    await page.clock.install();
    await page.goto(`${node.url}/w?prefix=none.`);
    await expect(link(page, 'big 201 in total')).toBeVisible();
    await node.run('big.w7', { region: text('us') });
    await page.clock.fastForward(10_000);
    await expect(link(page, /^big 1 failing.*201 in total/)).toBeVisible();
    expect(fullReads).toBe(1);
  } finally {
    await node.stop();
  }
});
