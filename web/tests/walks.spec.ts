import type { Page } from '@playwright/test';
import { writeFile } from 'node:fs/promises';
import {
  button,
  dialogButton,
  expect,
  expectHeading,
  link,
  openMenu,
  region,
  test,
} from './support';

const loop = (id: string, condition: string) => `workflow:
  id: ${id}
  owner: ${id}
  jobs:
    - foreach:
        id: fit
        max_failures: all
        loop_params: {store: [1, 2, 3]}
        jobs:
          - job:
              id: model
              type: shell
              retry: {errors: 0}
              script: |
                [ $store = 1 ] || ${condition} || { echo "KeyError: no prices" >&2; exit 1; }
`;

async function tabTo(page: Page, text: string) {
  await expect(link(page, text).or(button(page, text)).first()).toBeEnabled();
  const focused = () => page.evaluate(() => document.activeElement?.textContent);
  for (let i = 0; i < 60 && (await focused()) !== text; i++) await page.keyboard.press('Tab');
  expect(await focused()).toBe(text);
}

test('the keyboard alone leads from home to the cause of a failure and to its retry', async ({
  page,
  node,
}) => {
  await node.push(loop('by_keys', `test -e ${node.folder}/prices`));
  await node.run('by_keys');
  await page.goto('/?owner=by_keys');
  await expect(link(page, 'by_keys/1')).toBeVisible();
  for (const key of ['j', 'Enter']) await page.keyboard.press(key);
  await expectHeading(page, 'by_keys/1');
  await tabTo(page, 'See why');
  await page.keyboard.press('Enter');
  await expectHeading(page, 'fit');
  await tabTo(page, 'model');
  await page.keyboard.press('Enter');
  await expect(region(page, 'Reason')).toContainText(/KeyError: no prices.*1 other iteration/);
  await page.keyboard.press('f');
  await expect(page).toHaveURL('/w/by_keys/1/fit/store=3?node=model');
  await expectHeading(page, 'by_keys/1/fit[store=3]');
  await tabTo(page, 'Values');
  await page.keyboard.press('Enter');
  await expect(region(page, 'Inputs')).toContainText('store3loop param');

  await writeFile(`${node.folder}/prices`, '');
  await tabTo(page, 'Restart 2');
  await page.keyboard.press('Enter');
  await expect(region(page, 'Plan')).toBeVisible();
  await tabTo(page, 'Restart');
  await page.keyboard.press('Enter');
  await expect(page.locator('.title')).toContainText('Succeeded');
  expect(await node.ended('by_keys', 1)).toBe('SUCCEEDED');
});

test.describe('somebody who knows only the interface', () => {
  test.use({ user: '' });

  test('pushes, schedules, finds why a run failed, mends it and restarts the failures @nightly', async ({
    page,
    node,
  }) => {
    const push = async (text: string) => {
      await page.getByRole('textbox', { name: 'Definition in YAML' }).press('ControlOrMeta+a');
      await page.keyboard.insertText(text);
      await button(page, 'Push').click();
    };
    // An empty server has another home page.
    await node.push(loop('earlier', 'true'));
    await page.goto('/');
    await link(page, 'New workflow').click();
    await link(page, 'Write YAML').click();
    await push(loop('first_day', 'false'));
    await dialogButton(page, 'Push').click();
    await expect(page).toHaveURL('/w/first_day?tab=definition');

    await page.getByRole('navigation', { name: 'Parts' }).getByText('Runs').click();
    await button(page, 'Add a schedule').click();
    await page.getByLabel('Repeat').selectOption('Cron expression');
    // A day that is months away, so that the schedule starts nothing during the test.
    const [month, name] = Math.abs(new Date().getMonth() - 6) < 3 ? [1, 'Jan'] : [7, 'Jul'];
    await page.getByLabel('Expression', { exact: true }).fill(`30 6 1 ${month} *`);
    await button(page, 'Save schedule').click();
    await expect(region(page, 'Next starts').getByRole('listitem').first()).toContainText(
      `1 ${name}06:30`,
    );
    await button(page, 'Start').click();
    await expect(page.locator('.title')).toContainText('Failed');
    await expect(page.getByRole('note')).toContainText('KeyError: no prices');

    await openMenu(page);
    await link(page, 'Open the definition').click();
    const { yaml } = await node.get<{ yaml: string }>('/workflows/first_day/versions/2/yaml');
    await push(yaml.replace('|| false', '|| true'));
    await dialogButton(page, 'Push').click();
    await expect(page.getByText('same as version 3')).toBeVisible();
    await page.goBack();
    await button(page, 'Restart failures with version 3').click();
    await page.getByLabel('Keep the finished work of fit').check();
    await dialogButton(page, 'Restart').click();
    await expect(page.locator('.title')).toContainText('Succeeded');
    const { elements } = await node.get<{ elements: { workflow_run_id: number }[] }>(
      '/workflows/first_day/instances/1/runs/2/steps/fit/iterations',
    );
    expect(elements.map((each) => each.workflow_run_id)).toEqual([1, 2, 2]);
  });
});
