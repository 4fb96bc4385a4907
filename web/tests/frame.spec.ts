import { expect, expectAccessible, test } from './support';

test('the palette goes to a page, and Back returns', async ({ page }) => {
  await page.goto('/w');
  await expect(page.getByRole('heading', { level: 1 })).toBeVisible();
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Search', exact: true }).fill('cluster');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL('/cluster');
  await page.goBack();
  await expect(page).toHaveURL('/w');
});
