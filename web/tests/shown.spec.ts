// What a page shows is what the server has, and what a click sends.
import { button, dialogButton, expect, link, region, test, type Node } from './support';

const workflow = (id: string, keys: string, job = 'job: {id: a, type: noop}') =>
  `tutti: 1\nworkflow: {id: ${id}, owner: shown, jobs: [${job}], ${keys}}`;

async function expectParam(node: Node, id: string, name: string, evaluated_result: unknown) {
  await node.ended(id, 1);
  expect(await node.get(`/workflows/${id}/instances/1`)).toMatchObject({
    params: { [name]: { evaluated_result } },
  });
}

test('a pasted column is a list, and a map cannot lose an entry', async ({ page, node }) => {
  await node.push(
    workflow('shown_start', 'params: {markets: [US], filters: {a: x, b: x}, options: {}}'),
  );
  await page.goto('/w/shown_start');
  await page.context().grantPermissions(['clipboard-write']);
  await page.evaluate(() => navigator.clipboard.writeText('DE\r\nFR\r\n'));
  await page.getByLabel('markets').selectText();
  await page.keyboard.press('ControlOrMeta+v');
  await page.keyboard.type('IT');
  await expect(page.getByLabel('markets')).toHaveValue('DE\nFR\nIT');
  await page.getByLabel('filters').fill('{"a": "z"}');
  await button(page, 'Start').click();
  await expect(page.getByRole('alert')).toContainText('cannot remove b');
  await page.getByLabel('filters').fill('{"a": "z", "b": ""}');
  const options = { team: 'data', limit: 5, rates: [1, 0.5], nested: { on: true, ids: [] } };
  await page.getByLabel('options').fill(JSON.stringify(options));
  await button(page, 'Start').click();
  await expect(page).toHaveURL(/shown_start\/1/);
  await expectParam(node, 'shown_start', 'markets', ['DE', 'FR', 'IT']);
  await expectParam(node, 'shown_start', 'options', options);
});

test('a backfill uses the value in its field instead of that of the schedule', async ({
  page,
  node,
}) => {
  const schedule = "schedule: {cron: '0 0 1 1 *', params: {target: live}}";
  await node.push(workflow('shown_backfill', `params: {target: test}, ${schedule}`));
  await page.goto('/w/shown_backfill?tab=calendar');
  await button(page, 'Backfill…').click();
  await page.getByLabel('First date').fill('2024-01-01');
  await page.getByLabel('Last date').fill('2024-01-01');
  await expect(page.getByLabel('target')).toHaveValue('');
  await page.getByLabel('target').fill('test');
  await dialogButton(page, 'Backfill').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await expectParam(node, 'shown_backfill', 'target', 'test');
});

test('a workflow page follows a rollback and a new workflow with its ID @nightly', async ({
  page,
  node,
}) => {
  const push = (table: string) => node.push(workflow('shown_again', `params: {table: ${table}}`));
  await push('first');
  await push('second');
  await page.goto('/w/shown_again?tab=versions');
  const active = region(page, 'Versions').locator('.entry:has(.tag)');
  await expect(active).toContainText('Version 2');
  await node.call('PUT', '/workflows/shown_again/versions/1/actions/activate');
  await expect(active).toContainText('Version 1');

  await page.goto('/w/shown_again');
  await expect(page.getByLabel('table text')).toHaveValue('first');
  await node.call('DELETE', '/workflows/shown_again');
  await expect(() => push('third')).toPass();
  await expect(page.getByLabel('table text')).toHaveValue('third');
});

test('a failed loop is summarized, and the rows of a previous search take no action', async ({
  page,
  node,
}) => {
  const job = `job: {id: m, type: shell, retry: {errors: 0}, script: 'echo no data >&2; exit $code'}`;
  const loop = `foreach: {id: fit, max_failures: all, loop_params: {code: [0, 1]}, jobs: [${job}]}`;
  await node.push(workflow('shown_loop', '', loop));
  await node.run('shown_loop');
  await page.goto('/w/shown_loop/1');
  await expect
    .soft(page.getByRole('note'))
    .toContainText('m [code=1]: The process ended with exit code 1: no data');

  // The next search gets no response.
  await page.route(/api\/.*q=shown_other/, () => undefined);
  for (const [path, control] of [
    ['/runs', page.getByLabel('Select shown_loop/1')],
    ['/w', button(page, 'Pause these…')],
  ] as const) {
    await page.goto(`${path}?q=shown_loop`);
    await expect(control).toBeEnabled();
    await page.getByLabel(/^Search by/).fill('shown_other');
    await expect.soft(control).toBeDisabled();
  }
  await node.call('DELETE', '/workflows/shown_loop');
});

test('an edited option of a connection keeps its lines @nightly', async ({ page, node }) => {
  const connection = { name: 'shown_sftp', url: 'sftp://ana@127.0.0.1', host_key: 'a\nb' };
  await node.call('POST', '/connections', { connection });
  await page.goto('/connections');
  await button(page, 'Edit shown_sftp').click();
  await page.getByLabel('Option 1 value').press('ControlOrMeta+End');
  await page.keyboard.type('c');
  await button(page, 'Save').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  expect(await node.get('/connections?prefix=shown_sftp')).toMatchObject({
    elements: [{ options: { host_key: 'a\nbc' } }],
  });
  await node.call('DELETE', '/connections?name=shown_sftp');
});

test('an event is sent again only on request @nightly', async ({ page, node }) => {
  await node.call('POST', '/signals', { name: 'shown_ready', params: { day: 7 } });
  await page.goto('/s/shown_ready');
  await expect(region(page, 'Last events')).toContainText('day=7');
  await button(page, 'Send signal…').click();
  await dialogButton(page, 'Send signal').click();
  await expect(page.getByRole('alert')).toContainText('already exists');
  await page.getByLabel('Send it again').check();
  await dialogButton(page, 'Send signal').click();
  await expect(region(page, 'Last events').getByText('day=7')).toHaveCount(2);
});

test('a start for a date runs that date, although the schedule selects by interval start @nightly', async ({
  page,
  node,
}) => {
  const schedule = "schedule: {cron: '0 6 1,2 1 *', backfill_by_interval_start: true}";
  await node.push(workflow('shown_date', schedule));
  await page.goto('/w/shown_date');
  await page.getByLabel('Run date').fill('2024-01-01');
  await button(page, 'Start').click();
  await expect(page).toHaveURL(/shown_date\/1/);
  await expect(region(page, 'Progress')).toContainText('Run date2024-01-01');
});

test('a source that is saved unchanged keeps its settings @nightly', async ({ page, node }) => {
  const settings = '{"country":"NO","code":"1_000","version":18.0}';
  await node.call(
    'POST',
    '/sources',
    `source: {signal: shown_feed, type: feed, feed: ${settings}}`,
  );
  await page.goto('/admin/sources');
  await page.getByRole('row', { name: 'shown_feed' }).getByRole('button', { name: 'Edit' }).click();
  await dialogButton(page, 'Save').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  const stored = await fetch(`${node.server}/api/v3/sources/shown_feed`);
  expect(await stored.text()).toContain(settings);
  await node.call('DELETE', '/sources/shown_feed');
});

test('the test of a connection does not outlast an edit @nightly', async ({ page, node }) => {
  const connection = { name: 'shown_db', url: `sqlite:///${node.folder}/absent.db` };
  await node.call('POST', '/connections', { connection });
  await page.goto('/connections?prefix=shown_db');
  await button(page, 'Test shown_db').click();
  const result = page.getByText(/^(Succeeded|Failed):/);
  await expect(result).toBeVisible();
  await button(page, 'Edit shown_db').click();
  await page.getByLabel('URL').fill(`sqlite:///${node.folder}/other.db`);
  await dialogButton(page, 'Save').click();
  await expect(result).toHaveCount(0);
  await node.call('DELETE', '/connections?name=shown_db');
});

test('the form of a template opens with its current defaults @nightly', async ({ page, node }) => {
  const push = (value: string) =>
    node.call('POST', '/job-templates', {
      owner: 'ana',
      status: 'ACTIVE',
      support: '#data',
      definition: {
        job_type: 'shown_template',
        step_type: 'NoOp',
        params: { target: { type: 'STRING', value } },
      },
    });
  await push('test');
  await page.goto('/new/shown_template');
  await expect(page.getByLabel('target')).toHaveValue('test');
  await link(page, 'Runs').click();
  await expect(page.getByLabel('target')).toHaveCount(0);
  await push('live');
  await page.goBack();
  await expect(page.getByLabel('target')).toHaveValue('live');
  await page.request.delete('/api/v3/job-templates/shown_template', { headers: { user: 'ana' } });
});

test('a form starts one run, although the first response is lost', async ({ page, node }) => {
  await page.goto('/new/Shell?when=now');
  await page.getByRole('textbox', { name: /^script/i }).fill('true');
  await page.getByLabel('Workflow name').fill('shown_once');
  await page.route(/actions\/start/, (route) => route.fetch().then(() => route.abort()), {
    times: 1,
  });
  await button(page, 'Start now').click();
  await expect(page.getByRole('alert')).toContainText('not responding');
  await button(page, 'Start now').click();
  await page.waitForURL(/w\/shown_once\//);
  expect(page.url()).toMatch(/shown_once\/1$/);
  await node.ended('shown_once', 1);
});

test('parameters and rows show their spaces @nightly', async ({ page, node }) => {
  await node.call('POST', '/connections', { connection: { name: 'shown_db', url: 'sqlite://' } });
  const job = `job: {id: a, sql: {connection: shown_db, query: "select ' a  b' as c"}}`;
  await node.push(workflow('shown_spaces', 'params: {market: "eu ", separator: "\\t"}', job));
  expect(await node.run('shown_spaces')).toBe('SUCCEEDED');
  await node.call('DELETE', '/connections?name=shown_db');
  await page.goto('/w/shown_spaces/1?tab=params');
  const values = page.locator('.params > dl dd > code');
  await values.first().waitFor();
  expect.soft(await values.allInnerTexts()).toEqual(['"eu "', '"\\t"']);
  await page.goto('/w/shown_spaces/1?tab=results');
  expect(await page.locator('.rows td').innerText()).toBe(' a  b');
});

test('the catalog offers a command only for the list that it prints @nightly', async ({ page }) => {
  await page.goto('/s');
  await expect(button(page, 'Copy as CLI')).toHaveAttribute('title', 'tutti signal list');
  await link(page, 'Tables and files').click();
  await region(page, 'Tables and files').waitFor();
  await expect(button(page, 'Copy as CLI')).toHaveCount(0);
});

test('the audit log names a job template @nightly', async ({ page, node }) => {
  const definition = { job_type: 'shown_template', step_type: 'NoOp', version: 'default' };
  await node.call('POST', '/job-templates', {
    owner: 'ana',
    status: 'ACTIVE',
    support: '#data',
    definition,
  });
  await page.request.delete('/api/v3/job-templates/shown_template', { failOnStatusCode: true });
  await page.goto('/admin/audit?q=job-templates');
  await expect(region(page, 'Audit log')).toContainText('Set job template shown_template');
});

test('the buttons of a long dialog can be reached on a laptop @nightly', async ({ page, node }) => {
  await node.push(workflow('shown_long', 'params: {a: 1, b: 2, c: 3, d: 4, e: 5}'));
  await page.setViewportSize({ width: 1366, height: 650 });
  await page.goto('/w/shown_long?tab=calendar');
  await button(page, 'Backfill…').click();
  await expect(page.getByRole('dialog').locator('[aria-busy=true]')).toHaveCount(0);
  await dialogButton(page, 'Cancel').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
});
