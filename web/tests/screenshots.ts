import type { Page } from '@playwright/test';
import { writeFile } from 'node:fs/promises';
import { button, expect, link, Node, setTheme, test } from './support';
import { pushCompany } from './support/company';
import { freeAddress, installed } from './support/node';
import { pushLateTable } from './support/shop';
import { tellStory } from './support/story';
import { pushWarehouse } from './support/warehouse';

const PAGES = {
  workflow: '/w/demand_forecast',
  instance: '/w/demand_forecast/20',
  graph: '/w/warehouse_daily/1?direction=right',
  panel: '/w/warehouse_daily/1?node=models.churn',
  loop: '/w/demand_forecast/20/fit',
  step: '/w/demand_forecast/20/fit/store=318,sku=1030/model?q=rows',
  signals: '/s/forecast/ready?hops=4',
  editor: '/edit/mart_revenue',
  new: '/new',
  cluster: '/cluster',
  plan: '/w/demand_forecast/11',
};

async function capture(page: Page, name: string) {
  const session = await page.context().newCDPSession(page);
  for (const theme of ['dark', 'light'] as const) {
    await setTheme(page, theme);
    await page.waitForTimeout(1500);
    await expect(page.locator('[aria-busy=true]')).toHaveCount(0);
    const { data } = await session.send('Page.captureScreenshot', {
      format: 'webp',
      quality: 75,
    });
    await writeFile(`../docs/guide/screenshots/${name}-${theme}.webp`, data, 'base64');
  }
}

test('the pictures of the guide', async ({ page }) => {
  const address = await freeAddress();
  const node = await Node.launch('--listen', address, '--python', installed('data', 'python'));
  const nodes = [node];
  try {
    await pushWarehouse(node);
    await node.run('warehouse_daily');
    const { token } = await node.call<{ token: string }>('POST', '/cluster/tokens?uses=2');
    while (nodes.length < 3)
      nodes.push(
        await Node.launch('--listen', await freeAddress(), '--join', address, '--token', token),
      );
    await expect
      .poll(() => node.get('/cluster'), { timeout: 180_000 })
      .toMatchObject({ shards: { copies_min: 3, moving: 0 } });
    await page.addInitScript(() =>
      localStorage.setItem('tutti-pins', 'demand_forecast mart_revenue orders_hourly'),
    );
    await tellStory(node);
    for (const [name, url] of Object.entries(PAGES)) {
      await page.goto(node.url + url);
      await expect(page.locator('.panel, .node').first()).toBeVisible();
      if (name === 'editor') {
        await page.getByRole('textbox', { name: 'Definition in YAML' }).press('ControlOrMeta+End');
        await page.keyboard.insertText(
          '    - job:\n        id: report\n        type: noop\n        timout: 10min\n  dag: sequential\n',
        );
      }
      if (name === 'plan') {
        await button(page, 'Restart with params…').click();
        await page.getByRole('dialog').locator('[name=horizon_days]').fill('14');
      }
      await capture(page, name);
    }
  } finally {
    await Promise.all(nodes.map((each) => each.stop()));
  }
});

test('the first screen and the lists', async ({ page, node }) => {
  // The timeline shows real scheduled runs, so it takes an hour to fill completely.
  const fillMs = Number(process.env.TUTTI_TIMELINE_MINUTES ?? 15) * 60_000;
  test.setTimeout(fillMs + 300_000);
  await page.goto('/');
  await capture(page, 'welcome');
  await page.goto('about:blank');
  await pushCompany(node);
  await page.waitForTimeout(fillMs);
  for (const [name, url] of Object.entries({
    home: '/?span=1h',
    list: '/w',
    runs: '/runs?param=region=eu&trigger=schedule',
  })) {
    await page.goto(url);
    await capture(page, name);
  }
});

test('the picture of the catalog', async ({ page, node }) => {
  await pushLateTable(node, 75);
  await page.goto('/catalog');
  await link(page, 'daily_sales').click();
  await page.getByRole('gridcell', { name: 'failed' }).click();
  await capture(page, 'catalog');
});
