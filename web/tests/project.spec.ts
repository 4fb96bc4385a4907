import type { Page } from '@playwright/test';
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
import { press, row, signIn, submit } from './support/admin';
import { deploy } from './support/projects';
import { makeToken } from './support/tokens';

const workflow = (id: string, word = '') =>
  `workflow: {id: ${id}, jobs: [job: {id: a, type: shell, script: echo ${word}}]}`;

async function expectUsable(page: Page) {
  await expectAccessible(page);
  await expectFitsPhone(page);
}

test('a deployment is rolled back or promoted only as its plan showed', async ({ page }) => {
  const node = await Node.launch('--shards', '1');
  try {
    const push = (target: string, word: string) =>
      deploy(node, target, { 'daily.yaml': workflow('mill.daily', word) });
    const source = async () =>
      (await node.get('/workflows/mill.daily/versions/active/source')).text;
    await push('mill', 'first');
    await push('mill', 'second');
    await page.goto(`${node.url}/@mill/admin/project`);
    await link(page, '1 updated').click();
    await expect(page.getByRole('list', { name: 'Updated' })).toContainText(
      /mill.daily.*first.*second/,
    );
    await expectUsable(page);
    await dialogButton(page, 'Close').click();
    await button(page, 'Roll back to this…').click();
    await expect(region(page, 'Plan')).toContainText(/second.*first/);
    await expectUsable(page);
    await push('mill', 'third');
    await submit(page, 'Roll back');
    await button(page, 'Show the new plan').click();
    await expect(region(page, 'Plan')).toContainText(/third.*first/);
    await submit(page, 'Roll back');
    await expect(row(page, 'Rollback to 1')).toContainText('Current');
    expect(await source()).toContain('first');

    await push('mill@staging', 'tested');
    await link(page, 'Environments').click();
    await link(page, 'staging').click();
    await expect(page.locator('h1')).toHaveText('mill@staging');
    await button(page, 'Promote to production…').click();
    await expect(region(page, 'Plan')).toContainText(/In production: 1 updated.*first.*tested/);
    await push('mill@staging', 'unseen');
    await submit(page, 'Promote');
    await expect.poll(source).toContain('tested');
    await button(page, 'Roll back to this…').click();
    await submit(page, 'Roll back');
    await expect(row(page, 'Rollback to 1')).toContainText('Current');
  } finally {
    await node.stop();
  }
});

test('an administrator manages quotas, members, environments and dependents @nightly', async ({
  page,
}) => {
  test.slow();
  const node = await Node.launch('--login', 'required', '--shards', '1');
  try {
    node.token = makeToken(node, 'ana', '--admin');
    await node.push(workflow('sales.old'));
    const files = { 'daily.yaml': workflow('sales.daily') };
    await deploy(node, 'sales', files);
    await deploy(node, 'sales', { ...files, 'api.yaml': workflow('sales.api') });
    for (const id of ['hr.report', 'sales.inside'])
      await node.push(
        `workflow: {id: ${id}, jobs: [subworkflow: {id: a, workflow_id: sales.api}]}`,
      );
    await signIn(page, `${node.url}/admin/projects`, node.token);
    await link(page, 'sales').click();

    await link(page, 'Limits and usage').click();
    await button(page, 'Edit limits').click();
    await submit(page, 'Save', { 'Concurrent steps': '20', 'Storage in GB': '1.5' });
    await expect(region(page, 'Limits')).toContainText(/0 of 20.*of 1.5 GB/);
    await expectUsable(page);
    await button(page, 'Edit limits').click();
    await submit(page, 'Save', { 'Concurrent steps': '' });
    await expect(region(page, 'Limits')).toContainText(/0, no limit.*of 1.5 GB/);
    await button(page, 'Move in…').click();
    await submit(page, 'Move');
    await expect(region(page, 'Outside the project')).toBeHidden();

    await link(page, 'Dependents').click();
    await expect(region(page, 'Dependents').getByRole('link')).toHaveText([
      'sales.api',
      'hr.report',
    ]);
    await expectUsable(page);
    await page.goto(`${node.url}/@sales/w/hr.report`);
    await expect(page).toHaveURL(`${node.url}/w/hr.report`);
    await page.goBack();
    await link(page, 'Deployments').click();
    await button(page, 'Roll back to this…').click();
    await expect(region(page, 'Plan')).toContainText('hr.report');
    await expect(dialogButton(page, 'Roll back')).toBeDisabled();
    await page.getByLabel('Deploy although').check();
    await submit(page, 'Roll back');
    await expect(row(page, 'Rollback to 1')).toContainText('1 removed');

    await link(page, 'Environments').click();
    await button(page, 'New environment').click();
    await submit(page, 'Create', { Name: 'pr-1' });
    await expect(link(page, 'pr-1')).toBeVisible();
    await expectUsable(page);
    await link(page, 'Members').click();
    await button(page, 'Add a member').click();
    await page.getByLabel('Applies to').selectOption('Only environments');
    await submit(page, 'Add', { User: 'bob', 'Name or pattern': 'pr-*' });
    await expect(row(page, 'user:bob')).toContainText('pr-*');
    await expectUsable(page);
    await link(page, 'Audit log').click();
    await expect(row(page, 'user:bob')).toContainText('ana');

    // A role on an environment is enough to work there, and not to promote.
    await deploy(node, 'sales@pr-1', files);
    await signIn(page, `${node.url}/w`, makeToken(node, 'bob'));
    await page.getByLabel('Environment').selectOption('sales@pr-1');
    await link(page, 'sales.daily').click();
    await button(page, 'Pause').click();
    await expect(button(page, /^Resume/).first()).toBeEnabled();
    await link(page, 'Project').click();
    await expect(button(page, 'Promote to production…')).toBeDisabled();
    await link(page, 'Environments').click();
    await press(page, 'pr-1', 'More actions');
    await press(page, 'pr-1', 'Delete…');
    await submit(page, 'Delete');
    await expect.poll(async () => (await node.get('/environments')).elements).toEqual([]);
  } finally {
    await node.stop();
  }
});
