import { readFile } from 'node:fs/promises';
import { SERVER_OPTIONS, pushCompany } from './company';
import { openView, SELECTED_VIEWS, VIEWS } from './company/views';
import { expect, expectAccessible, expectFitsPhone, Node, test } from './support';

const MARKUP = '<samp>markup</samp>';

/** The views that must show a string with the markup. No view may render it as an element. */
const WITH_MARKUP =
  `home palette workflow definition start panel log results params values calls approval loop
  step catalog editor templates reopen connections admin-tokens admin-templates admin-audit`.split(
    /\s+/,
  );

test('every route has a view', async () => {
  const source = await readFile('src/routes.tsx', 'utf8');
  const routes = source.match(/(?<=page\(\s*')[^']+/g) ?? [];
  expect(routes).toContain('/catalog');
  const hasView = (route: string) => {
    const pattern = route.replace(/\/\$$/, '(/.*)?').replace(/\$\w+/g, '[^/]+');
    return Object.values(VIEWS).some(([url]) =>
      new RegExp(`^(/@sales)?${pattern}(\\?|$)`).test(url),
    );
  };
  expect(routes.filter((route) => !hasView(route))).toEqual([]);
});

test('every view passes axe, fits a phone and shows markup as text @nightly', async ({ page }) => {
  test.setTimeout(1_800_000);
  const node = await Node.launch(...SERVER_OPTIONS);
  try {
    await pushCompany(node, { suffix: ` ${MARKUP}`, stores: 2 });
    for (const [name, view] of Object.entries(VIEWS)) {
      if (SELECTED_VIEWS?.includes(name) === false) continue;
      const checked = test.step(name, async () => {
        await openView(page, node.url, view);
        // An error page would pass the other checks.
        if (name !== 'not-found')
          expect(await page.locator('.why[role=alert]').allInnerTexts()).toEqual([]);
        if (WITH_MARKUP.includes(name)) await expect(page.getByRole('main')).toContainText(MARKUP);
        expect(await page.locator('samp').count()).toBe(0);
        await expectAccessible(page);
        await expectFitsPhone(page);
      });
      // One run reports the findings of all views.
      expect.soft(await checked.catch(String), name).toBeUndefined();
    }
  } finally {
    await node.stop();
  }
});
