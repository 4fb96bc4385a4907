import { writeFile } from 'node:fs/promises';
import { expect, Node, setTheme, test } from './support';
import { tellStory } from './support/story';

const PAGES = {
  home: '/',
  list: '/w',
  workflow: '/w/demand_forecast',
  instance: '/w/demand_forecast/20',
  loop: '/w/demand_forecast/20/fit',
  step: '/w/demand_forecast/20/fit/store=318,sku=1030/model?q=rows',
  signals: '/s/forecast/ready?hops=4',
  editor: '/edit/mart_revenue',
  new: '/new',
  cluster: '/cluster',
};

test('the pictures of the guide', async ({ page }) => {
  const node = await Node.launch();
  try {
    await tellStory(node);
    const session = await page.context().newCDPSession(page);
    for (const [name, url] of Object.entries(PAGES)) {
      await page.goto(node.url + url);
      await expect(page.locator('.panel').first()).toBeVisible();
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
  } finally {
    await node.stop();
  }
});
