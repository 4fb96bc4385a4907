import type { Page } from '@playwright/test';
import { mkdir, writeFile } from 'node:fs/promises';
import {
  button,
  expect,
  expectAccessible,
  expectFitsPhone,
  link,
  Node,
  region,
  test,
  watchToasts,
} from './support';
import { press, row, signIn, submit } from './support/admin';
import { deploy } from './support/projects';
import { makeToken } from './support/tokens';

const openTab = (page: Page, name: string) =>
  page.getByRole('navigation', { name: 'Administration' }).getByRole('link', { name }).click();

test('an administrator sets up a team, whose member deploys and sees what the role forbids @nightly', async ({
  page,
}) => {
  test.slow();
  const node = await Node.launch('--login', 'required', '--shards', '4');
  try {
    node.token = makeToken(node, 'ana', '--admin');
    await signIn(page, `${node.url}/admin/projects`, node.token);
    await button(page, 'New project').press('Enter');
    await submit(page, 'Create', { Name: 'sales', 'Group that can deploy': 'sales' });
    await expect(row(page, 'group:sales')).toContainText('edit');
    await link(page, 'Administration').click();
    await button(page, 'Grant a role').click();
    await page.getByLabel('Scope').selectOption('cluster');
    await submit(page, 'Grant', { User: 'bob' });
    await expect(row(page, 'user:bob')).toContainText('view');
    await expectAccessible(page);

    await link(page, 'Connections').click();
    await link(page, 'Secrets').click();
    await button(page, 'New secret').click();
    await submit(page, 'Save', { Name: 'sales.password', Value: 'hunter2' });
    await expect(row(page, 'sales.password')).toBeVisible();
    await link(page, 'Connections').first().click();
    await button(page, 'New connection').click();
    await submit(page, 'Save', { Name: 'sales.dwh', URL: 'sqlite:////srv/sales.db' });
    await expect(row(page, 'sales.dwh')).toBeVisible();

    await page.goto(`${node.url}/admin/tokens`);
    await button(page, 'New token').click();
    await submit(page, 'Create', { Purpose: '<b>laptop</b>', User: 'bob', Groups: 'sales' });
    const token = await page.getByLabel('Token', { exact: true }).inputValue();
    // A click outside must not discard the token.
    await page.mouse.click(5, 5);
    await button(page, 'Close').click();
    await expect(row(page, '<b>laptop</b>')).toContainText('group sales');
    await expectFitsPhone(page);

    const adminToken = node.token;
    node.token = token;
    const daily = 'workflow: {id: sales.daily, jobs: [job: {id: a, type: noop}]}';
    expect(await deploy(node, 'sales', { 'daily.yaml': daily })).toMatchObject({ author: 'bob' });
    node.token = adminToken;

    const denied: string[] = [];
    page.on('response', (response) => response.status() === 403 && denied.push(response.url()));
    await signIn(page, `${node.url}/connections`, token);
    await expect(button(page, 'Edit sales.dwh')).toBeEnabled();
    await page.goto(`${node.url}/admin/limits`);
    await expect(button(page, 'New limit')).toBeDisabled();
    const toasts = await watchToasts(page);
    await button(page, 'New limit').press('Enter');
    await expect.poll(toasts).toContain('Requires the edit role on cluster.');
    await openTab(page, 'Audit log');
    await expect(page.getByText('Requires the admin role on cluster.')).toBeVisible();
    await page.goto(`${node.url}/move`);
    await expect(page.getByLabel('Workflow name')).toHaveAttribute(
      'placeholder',
      'sales.copy_data',
    );
    await expect(button(page, 'Start now')).toBeEnabled();
    await signIn(page, node.url, makeToken(node, 'eve'));
    await expect(page.getByText('You have no access yet')).toBeVisible();
    expect(denied).toEqual([]);

    await signIn(page, `${node.url}/admin/tokens`, node.token);
    await press(page, '<b>laptop</b>', 'Revoke…');
    await submit(page, 'Revoke');
    await expect(row(page, '<b>laptop</b>')).toBeHidden();
    await node.push('workflow: {id: audited, owner: ana, jobs: [job: {id: a, type: noop}]}');
    await openTab(page, 'Roles');
    await press(page, 'user:bob', 'Revoke…');
    await submit(page, 'Revoke');
    await expect(region(page, 'Grants').getByRole('row')).toHaveCount(2);
    await openTab(page, 'Audit log');
    await expect(row(page, 'Push workflow audited')).toContainText('ana');
    await expect(row(page, 'DELETE /api/v3/grants')).toContainText(
      /ana.*Revoke role view on cluster for user:bob/,
    );
    await expectAccessible(page);
    await expectFitsPhone(page);
  } finally {
    await node.stop();
  }
});

test('limits, breakpoints, sources, sinks, templates and backups can be managed @nightly', async ({
  page,
}) => {
  test.slow();
  const node = await Node.launch('--shards', '4', '--http-step-hosts', '127.0.0.1');
  const yaml = 'Definition in YAML';
  try {
    await node.push(
      'workflow: {id: held, owner: ana, jobs: [job: {id: a, type: noop, tags: [dwh]}]}',
    );
    await page.goto(`${node.url}/admin/limits`);
    await button(page, 'New limit').click();
    await submit(page, 'Save', { Tag: 'dwh', 'Concurrent steps': '5' });
    await press(page, 'dwh', 'Edit');
    await submit(page, 'Save', { 'Concurrent steps': '0' });
    await expect(row(page, 'dwh').locator('[data-label=Limit]')).toHaveText('0');
    const instance = await node.start('held');
    await expect(row(page, 'dwh').locator('[data-label=Waiting]')).toHaveText('1');
    await press(page, 'dwh', 'Remove…');
    await submit(page, 'Remove');
    expect(await node.ended('held', instance)).toBe('SUCCEEDED');

    await openTab(page, 'Breakpoints');
    await button(page, 'New breakpoint').click();
    await submit(page, 'Save', { 'Workflow ID': 'held', 'Step ID': 'a' });
    await press(page, 'held', 'Remove…');
    await submit(page, 'Remove');
    await expect(region(page, 'Breakpoints')).toHaveText('No breakpoints');

    await mkdir(`${node.folder}/in`);
    await writeFile(`${node.folder}/in/<i>.csv`, 'a');
    await openTab(page, 'Sources');
    await button(page, 'New source').click();
    await submit(page, 'Save', { [yaml]: 'source: {signal: landed, evry: 1s}' });
    await expect(page.getByRole('alert')).toContainText('evry');
    const source = `source: {signal: landed, every: 90s, files: {path: ${node.folder}/in, settle: 0s}}`;
    await submit(page, 'Test', { [yaml]: source });
    await expect(page.getByRole('dialog')).toContainText(/Found 1 event.*<i>\.csv/);
    await expectAccessible(page);
    await expectFitsPhone(page);
    await submit(page, 'Save');
    await expect(row(page, 'landed')).toContainText('Healthy');
    await press(page, 'landed', 'Seek…');
    await submit(page, 'Move', { Position: 'yesterday' });
    await expect(page.getByRole('alert')).toContainText('its cursor is unchanged');
    await submit(page, 'Move', { Position: 'beginning' });
    await expect(row(page, 'landed').locator('[data-label="Last event"]')).not.toHaveText('None');

    const hook = (day: string) =>
      `source: {signal: hooked, webhook: {secret: hook, verify: bearer, params: {day: ${day}}}}`;
    await node.call('PUT', '/secrets?name=hook', { value: 'a-bearer-token' });
    await button(page, 'New source').click();
    await submit(page, 'Save', { [yaml]: hook('/date') });
    await expect(row(page, 'hooked')).toContainText('New');
    await page.request.post(`${node.server}/api/v3/hooks/hooked`, {
      headers: { Authorization: 'Bearer a-bearer-token' },
      data: [{ day: '20260105' }, '<i>'],
    });
    await press(page, 'hooked', 'Edit');
    await submit(page, 'Save', { [yaml]: hook('/day') });
    await row(page, 'hooked').getByText('2 kept messages').click();
    await expect(row(page, 'hooked')).toContainText('"<i>"');
    await expectAccessible(page);
    await press(page, 'hooked', 'Decode again');
    await expect(row(page, 'hooked')).toContainText('1 kept message');
    await press(page, 'hooked', 'Discard…');
    await submit(page, 'Discard');
    await expect(row(page, 'hooked')).not.toContainText('kept message');

    // Saving the form unchanged keeps the definition.
    const saveAgain = async (name: string, read: () => Promise<unknown>) => {
      const before = await read();
      await press(page, name, 'Edit');
      await submit(page, 'Save');
      await expect(page.getByRole('dialog')).toBeHidden();
      expect(await read()).toEqual(before);
      await press(page, name, 'More actions');
      await press(page, name, 'Delete…');
      await submit(page, 'Delete');
      await expect(row(page, name)).toBeHidden();
    };
    await saveAgain('landed', async () => {
      const { settings, every_ms, timeout_ms, from, owner } = await node.get('/sources/landed');
      return { settings, every_ms, timeout_ms, from, owner };
    });

    await openTab(page, 'Sinks');
    await button(page, 'New sink').click();
    const sink = `sink: {name: traces, format: otlp, url: "${node.server}/api/absent", workflows: "sales.*"}`;
    await submit(page, 'Save', { [yaml]: sink });
    await press(page, 'traces', 'Test');
    await expect(page.getByRole('alert')).toContainText('The test of traces failed');
    await button(page, 'Dismiss').click();
    await saveAgain('traces', async () => {
      const { elements } = await node.get<{ elements: Record<string, unknown>[] }>('/sinks');
      return elements.map(({ url, workflows }) => ({ url, workflows }));
    });

    await openTab(page, 'Templates');
    await button(page, 'New template').click();
    await submit(page, 'Save');
    await expect(row(page, 'greet')).toContainText('1 step');
    await saveAgain('greet', async () => (await node.get('/job-templates/greet')).definition);

    await openTab(page, 'Backups');
    await button(page, 'Back up now').click();
    await submit(page, 'Start', { Destination: `${node.folder}/backup` });
    await expect(region(page, 'Status')).toContainText('Backup succeeded');
    await expect(region(page, 'Backups')).toContainText('Full');
    await expectAccessible(page);
    await expectFitsPhone(page);
  } finally {
    await node.stop();
  }
});

test('a record can be deleted right after it was saved, however slow its list is', async ({
  page,
}) => {
  const node = await Node.launch('--shards', '1');
  try {
    await page.goto(`${node.url}/admin/sources`);
    await button(page, 'New source').click();
    await submit(page, 'Save', {
      'Definition in YAML': `source: {signal: landed, files: {path: ${node.folder}/in}}`,
    });
    await press(page, 'landed', 'Edit');
    let release = () => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route(/\/sources\?first=/, (route) => released.then(() => route.continue()));
    await submit(page, 'Save');
    await expect(page.getByRole('dialog')).toBeHidden();
    await expect(row(page, 'landed').getByRole('button', { name: 'More actions' })).toBeDisabled();
    release();
    await press(page, 'landed', 'More actions');
    await press(page, 'landed', 'Delete…');
    await submit(page, 'Delete');
    await expect(row(page, 'landed')).toBeHidden();
  } finally {
    await node.stop();
  }
});

test('backups that have stopped are not shown as off', async ({ page }) => {
  const stopped = { node: 3, message: 'node 3 took the backups' };
  await page.route('**/backups/status', (route) =>
    route.fulfill({ json: { paused: false, stopped } }),
  );
  await page.goto('/admin/backups');
  await expect(region(page, 'Status')).toContainText('has stopped: node 3 took the backups');
});
