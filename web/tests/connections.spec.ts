import type { Page } from '@playwright/test';
import { readFile } from 'node:fs/promises';
import {
  button,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  Node,
  openMenu,
  region,
  test,
} from './support';
import { PYTHON_STEP_MS } from './support/python';
import { makeToken } from './support/tokens';

/** Fills consecutive fields of the dialog with the keyboard, starting at the focused one. */
async function typeFields(page: Page, ...values: string[]) {
  await expect(page.getByRole('dialog')).toBeVisible();
  for (const [i, value] of values.entries()) {
    if (i > 0) await page.keyboard.press('Tab');
    await page.keyboard.insertText(value);
  }
}

test('secrets and connections are created, changed and deleted', async ({ page, node }) => {
  await page.goto('/secrets?prefix=crm');
  await expect(region(page, 'Secrets')).toContainText('No secret matches');
  await button(page, 'New secret').press('Enter');
  await typeFields(page, 'crm/password', 'first value');
  await page.keyboard.press('Enter');
  await expect(region(page, 'Secrets')).toContainText(/crm\/password.*Version 1.*by ana/);

  await button(page, 'New secret').click();
  await typeFields(page, 'crm/password', 'second value');
  await page.keyboard.press('Enter');
  await page
    .getByRole('dialog', { name: /^Replace the secret/ })
    .getByRole('button', { name: 'Cancel' })
    .click();
  await expectAccessible(page);
  await page.keyboard.press('Escape');
  await button(page, 'Replace crm/password').click();
  await page.getByLabel('Or upload a file').setInputFiles({
    name: 'password.txt',
    mimeType: 'text/plain',
    buffer: Buffer.from('\ufeffgrüne Wiese\r\n'),
  });
  await button(page, 'Save').click();
  await expect(region(page, 'Secrets')).toContainText('Version 2');
  await expectAccessible(page);
  await expectFitsPhone(page);

  await link(page, 'Connections').first().click();
  await button(page, 'New connection').click();
  await typeFields(page, 'crm', 'postgresql://etl:plain@db.example/crm', '<b>Customers</b>', '4');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('alert')).toContainText('password');
  await page.getByLabel('URL').fill('postgresql://etl@db.example/crm');
  await button(page, 'Add a secret option').click();
  await page.getByLabel('Option 1 name').fill('password');
  await page.getByLabel('Option 1 value').fill('crm/password');
  await expectAccessible(page);
  await expectFitsPhone(page);
  await button(page, 'Save').click();
  await expect(region(page, 'Connections')).toContainText(
    /<b>Customers<\/b>.*At most 4 steps.*password: secret crm\/password/,
  );
  await expectAccessible(page);
  await expectFitsPhone(page);

  await node.push(`workflow: {id: reads_secret, owner: ana, jobs: [job: {id: a, type: shell,
    script: 'printf %s "$$VALUE" > ${node.folder}/value', secrets: {VALUE: {secret: crm/password}}}]}`);
  await node.run('reads_secret');
  expect(await readFile(`${node.folder}/value`, 'utf8')).toBe('grüne Wiese');

  const options = { user: { secret: 'crm/password', mask: false }, port: 5433, conf: { a: '010' } };
  await button(page, 'Edit crm').click();
  await node.call('POST', '/connections', {
    connection: { name: 'crm', url: 'sc://spark', ...options },
  });
  await button(page, 'Save').click();
  await expect(page.getByRole('alert')).toContainText(/ana.*Nothing was changed/);
  await page.reload();
  await button(page, 'Edit crm').click();
  await page.getByLabel('Description').fill('Edited');
  await button(page, 'Save').click();
  await expect(region(page, 'Connections')).toContainText('Edited');
  const stored = await node.get<{ elements: { options: object }[] }>('/connections?prefix=crm');
  expect(stored.elements[0]?.options).toEqual(options);

  await link(page, 'Secrets').click();
  await expect(link(page, 'connection crm')).toBeVisible();
  await openMenu(page, 'More actions for crm/password');
  await button(page, 'Delete crm/password').click();
  await expect(page.getByRole('dialog')).toContainText(
    'Used by: connection crm, workflow reads_secret.',
  );
  await button(page, 'Cancel').click();

  for (const [section, name] of [
    ['Connections', 'crm'],
    ['Secrets', 'crm/password'],
  ] as const) {
    await link(page, section).first().click();
    await openMenu(page, `More actions for ${name}`);
    await button(page, `Delete ${name}`).click();
    await button(page, 'Delete').click();
    await expect(button(page, `More actions for ${name}`)).toBeHidden();
    expect(await node.get(`/${section.toLowerCase()}?prefix=crm`)).toMatchObject({ elements: [] });
  }
});

test('controls that the role forbids are disabled and name the missing role @nightly', async ({
  page,
}) => {
  const node = await Node.launch('--login', 'required', '--shards', '4');
  try {
    node.token = makeToken(node, 'ana', '--admin');
    for (const [role, scope] of [
      ['view', 'secret:db/*'],
      ['edit', 'secret:shop/*'],
      ['view', 'connection:dwh'],
      ['edit', 'connection:shop/*'],
      ['view', 'workflow:payroll'],
    ])
      await node.call('POST', '/grants', { subject: 'user:bob', role, scope });
    for (const name of ['db/password', 'shop/key'])
      await node.call('PUT', `/secrets?name=${name}`, { value: 'a long value' });
    await node.call('POST', '/connections', { connection: { name: 'dwh', url: 'sqlite://' } });
    await node.push(
      'workflow: {id: payroll, owner: ana, jobs: [job: {id: a, type: sleep, sleep_seconds: 900}]}',
    );
    await node.start('payroll');

    const denied: string[] = [];
    page.on('response', (response) => response.status() === 403 && denied.push(response.url()));
    await page.goto(`${node.url}/secrets`);
    await page.getByLabel('Token').fill(makeToken(node, 'bob'));
    await button(page, 'Sign in').click();
    await openMenu(page, 'More actions for db/password');
    await expect(button(page, 'Delete db/password')).toBeDisabled();
    await expect(button(page, 'Replace db/password')).toHaveAccessibleDescription(
      'Requires the edit role on secret:db/password.',
    );
    await page.keyboard.press('Escape');
    await openMenu(page, 'More actions for shop/key');
    await expect(button(page, 'Delete shop/key')).toBeEnabled();
    await expectFitsPhone(page);

    await link(page, 'Connections').first().click();
    await expect(button(page, 'Edit dwh')).toBeDisabled();
    await button(page, 'New connection').click();
    const save = button(page, 'Save');
    await typeFields(page, 'other', 'sqlite://');
    await expect(save).toHaveAccessibleDescription('Requires the edit role on connection:other.');
    await page.getByLabel('Name', { exact: true }).fill('shop/db');
    await button(page, 'Add a secret option').click();
    await page.getByLabel('Option 1 name').fill('password');
    await page.getByLabel('Option 1 value').fill('db/password');
    await expect(save).toHaveAccessibleDescription('Requires the run role on secret:db/password.');
    await expect(save).toBeDisabled();
    await page.getByLabel('Option 1 value').fill('shop/key');
    await save.click();
    await expect(button(page, 'Edit shop/db')).toBeEnabled();

    await link(page, 'Move data').click();
    await expect(button(page, 'Start now')).toBeDisabled();
    await expect(region(page, 'Workflow')).toContainText(
      'Requires the edit role on workflow:copy_data.',
    );

    await link(page, 'Runs').click();
    await page.getByLabel('Select all').check();
    await expect(region(page, 'Runs')).toContainText('Requires the run role on workflow:payroll.');
    await expect(button(page, 'Stop 1 run…')).toBeDisabled();
    expect(denied).toEqual([]);
  } finally {
    await node.stop();
  }
});

test('the test of a connection shows why it fails', async ({ page, node }) => {
  const connection = { name: 'tested', url: 'sqlite:////nonexistent/shop.db' };
  await node.call('POST', '/connections', { connection });
  await page.goto('/connections?prefix=tested');
  await button(page, 'Test tested').click();
  await expect(region(page, 'Connections')).toContainText(/Failed: .*cannot open/, {
    timeout: PYTHON_STEP_MS,
  });
});
