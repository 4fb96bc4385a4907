import type { Page } from '@playwright/test';
import {
  dialogButton,
  expect,
  expectAccessible,
  expectFitsPhone,
  gate,
  renewal,
  test,
} from './support';

const definition = (id: string, keys = '', type = 'noop') =>
  `workflow:\n  id: ${id}\n  owner: edith\n${keys}  jobs:\n    - job: {id: first, type: ${type}}\n`;
const source = (page: Page) => page.getByRole('textbox', { name: 'Definition in YAML' });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function write(page: Page, text: string) {
  await source(page).press('ControlOrMeta+a');
  await page.keyboard.insertText(text);
}

test.beforeAll(async ({ node }) => {
  const template = (job_type: string, more: object) =>
    node.call('POST', '/job-templates', {
      owner: 'edith',
      status: 'ACTIVE',
      support: '#data',
      definition: {
        job_type,
        step_type: 'Shell',
        version: 'default',
        description: 'rows to a table',
        ...more,
      },
    });
  await template('ed_base', { params: { table: { type: 'STRING', internal_mode: 'REQUIRED' } } });
  await template('ed_load', {
    inherit_from: { ed_base: 'default' },
    params: {
      rows: { type: 'LONG', value: 5, validator: 'param > 3' },
      script: { type: 'STRING', value: 'test "${table} ${rows}" = "NO 7"', mode: 'IMMUTABLE' },
    },
  });
});

test('mistakes are marked and corrected in place, and the workflow is pushed and run @nightly', async ({
  page,
  node,
}) => {
  const schema = page.waitForResponse('**/schemas/workflow');
  await page.goto('/edit');
  await (await schema).finished();
  await write(page, definition('ed_new', '  timout: 1h\n', 'nop'));
  await expect(page.locator('.cm-lintRange-error')).toHaveText('nop');
  await expect(page.locator('.cm-lintRange-warning')).toHaveText('timout');
  await expect(button(page, 'Push and run')).toBeDisabled();
  await expectAccessible(page, { always: true });
  await button(page, 'Use NoOp').click();
  await button(page, 'Use timeout').click();

  await page.keyboard.press('ControlOrMeta+End');
  await page.keyboard.type('  criti');
  await page.getByRole('option', { name: 'criticality' }).click();
  await page.keyboard.type('H');
  // The list takes a click that follows a letter at once.
  await page.getByRole('option', { name: 'HIGH' }).evaluate(async () => {
    document.execCommand('insertText', false, 'I');
    await Promise.resolve();
    document
      .querySelector('[role=option][aria-selected]')
      ?.dispatchEvent(new MouseEvent('mousedown', { bubbles: true }));
  });
  await expect(source(page)).toContainText('criticality: HIGH');

  await page.getByRole('button', { name: 'ed_load' }).click();
  await page.getByLabel('table').fill('NO');
  await page.getByLabel('rows').fill('7');
  await button(page, 'Add step').click();
  await expect(page.getByRole('group', { name: 'Steps' })).toContainText('ed_load');
  await button(page, 'Push and run').click();
  await dialogButton(page, 'Push and run').click();
  await expect(page).toHaveURL('/w/ed_new/1');
  expect(await node.ended('ed_new', 1)).toBe('SUCCEEDED');
  expect(await node.get('/workflows/ed_new/versions/1')).toMatchObject({
    workflow: { timeout: '1h', criticality: 'HIGH' },
  });
});

test('a draft outlives a reload, and a push shows what is lost', async ({ page, node }) => {
  const timed = definition('ed_old', '  schedule: 0 6 1 1 *\n');
  await node.push(timed);
  await page.goto('/edit/ed_old');
  await expect(page).toHaveURL('/w/ed_old?tab=definition');
  await expect(page.getByText('same as version 1')).toBeVisible();
  await write(page, definition('ed_old'));
  await expect(button(page, 'Discard edits')).toBeVisible();
  await node.push(timed);
  await page.reload();
  await expect(page.getByRole('region', { name: 'What a push changes' })).toContainText(
    'removed time_triggers',
  );
  await button(page, 'Push').click();
  const dialog = page.getByRole('dialog');
  await expect(dialog).toContainText(/is 2, not 1.*ana/);
  await button(page, 'Show the new plan').click();
  await expect(dialog).toContainText(/drops the time trigger.*replaces version 2/);
  await dialog.getByRole('button', { name: 'Push' }).click();
  await expect(page.getByText('same as version 3')).toBeVisible();
});

test('an unedited definition follows a push from elsewhere', async ({ page, node }) => {
  await node.push(definition('ed_live'));
  await page.goto('/w/ed_live?tab=definition');
  await expect(page.getByText('same as version 1')).toBeVisible();
  await node.push(definition('ed_live', '  timeout: 1h\n'));
  await node.run('ed_live');
  await expect(source(page)).toContainText('timeout: 1h');
  await expect(button(page, 'Discard edits')).toHaveCount(0);
});

test('a check that a push overtakes is made again', async ({ page, node }) => {
  await node.push(definition('ed_slow'));
  await page.goto('/w/ed_slow?tab=definition');
  await expect(page.getByText('same as version 1')).toBeVisible();
  const [checked, pushed] = [gate(), gate()];
  await page.route(
    /actions\/validate/,
    async (route) => {
      const response = await route.fetch();
      checked.open();
      await pushed.opened;
      await route.fulfill({ response });
    },
    { times: 1 },
  );
  await write(page, definition('ed_slow', '  timeout: 1h\n'));
  await checked.opened;
  await button(page, 'Push').click();
  await Promise.all([renewal(page), dialogButton(page, 'Push').click()]);
  pushed.open();
  await expect(page.getByText('same as version 2')).toBeVisible();
});

test('the form of a template checks its values, spares other workflows, and starts a run', async ({
  page,
  node,
}) => {
  await node.push(definition('ed_load'));
  await page.goto('/new/ed_load');
  const refusal = async (text: string) => {
    await button(page, 'Start now').click();
    await expect(page.getByRole('alert')).toContainText(text);
  };
  await refusal('A value is required');
  await page.getByLabel('table').fill('NO');
  await page.getByLabel('rows').fill('2');
  await refusal('param > 3');
  await page.getByLabel('rows').fill('7');
  await refusal('Workflow ed_load already exists');
  await page.getByLabel('Workflow name').fill('ed form');
  await expect(page.locator('pre.source')).toContainText(/^tutti: 2.*params:\s+table: "NO"/s);
  await button(page, 'Start now').click();
  await expect(page).toHaveURL('/w/ed_form/1');
  expect(await node.ended('ed_form', 1)).toBe('SUCCEEDED');

  await page.goto('/new?workflow=ed_form');
  await expect(page.getByLabel('table')).toHaveValue('NO');
  await page.getByLabel('rows').fill('8');
  await expectFitsPhone(page);
  await expectAccessible(page);
  await button(page, 'Save').click();
  await expect(page).toHaveURL('/w/ed_form');
  expect((await node.get('/workflows/ed_form/versions/active')).workflow).toMatchObject({
    steps: [{ step: { params: { table: { value: 'NO' }, rows: { value: 8 } } } }],
  });
});

test('a notebook is scheduled for every morning @nightly', async ({ page, node }) => {
  await page.goto('/new');
  await page.getByLabel('Location').selectOption('path');
  await page.getByLabel('Path').fill('/reports/ed sales.ipynb');
  await page.getByText('Add a parameter').click();
  await page.getByLabel('Parameter name').fill('python');
  await page.keyboard.press('Enter');
  await page.getByLabel(/^python/).fill('3.10');
  await page.getByLabel('Time zone').fill('Asia/Tokyo');
  await expectAccessible(page);
  await button(page, 'Schedule').click();
  await expect(page).toHaveURL('/w/ed_sales');
  expect((await node.get('/workflows/ed_sales/versions/active')).workflow).toMatchObject({
    time_triggers: [{ cron: '0 7 * * *', timezone: 'Asia/Tokyo' }],
    params: { python: { value: '3.10' } },
    steps: [{ step: { type: 'Notebook' } }],
  });
});

test('the form of a built-in type comes from its descriptor', async ({ page }) => {
  await page.goto('/new/Jar');
  await expect(page.getByText('Jar steps have no form')).toBeVisible();
  await page.getByRole('link', { name: 'Use a template' }).click();
  await expectAccessible(page);
  await page.getByRole('button', { name: /^dbt /i }).click();
  await expect(page.getByLabel('dbt.command')).toHaveValue('build');
});

test('a new workflow is strict, and its scripts reach the shell as written', async ({
  page,
  node,
}) => {
  const schema = page.waitForResponse('**/schemas/workflow?strict=true');
  await page.goto('/edit/ed_strict');
  await (await schema).finished();
  await expect(source(page)).toContainText('tutti: 2');
  await page.getByLabel('After').selectOption('greet');
  await page.getByLabel(/^script/).fill('own=1; test "$own $who" = "1 world"');
  await button(page, 'Add step').click();
  await page.getByLabel('After').selectOption('shell');
  await page.getByRole('button', { name: 'ed_load' }).click();
  await page.getByLabel('table').fill('NO');
  await page.getByLabel('rows').fill('7');
  await button(page, 'Add step').click();
  await expect(page.getByRole('group', { name: 'Steps' })).toContainText('ed_load');

  await source(page).press('ControlOrMeta+End');
  await page.keyboard.insertText('  ');
  await page.keyboard.type('par');
  await expect(page.getByRole('option', { name: 'params', exact: true })).toBeVisible();
  await expect(page.getByRole('option', { name: 'workflow_params' })).toHaveCount(0);
  for (let i = 0; i < 3; i++) await page.keyboard.press('Backspace');
  await button(page, 'Push and run').click();
  await dialogButton(page, 'Push and run').click();
  await expect(page).toHaveURL('/w/ed_strict/1');
  expect(await node.ended('ed_strict', 1)).toBe('SUCCEEDED');
});
