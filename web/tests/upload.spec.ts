import { randomBytes } from 'node:crypto';
import { button, expect, expectAccessible, expectFitsPhone, region, test } from './support';

test('an analyst uploads a notebook, schedules it and reads its result @nightly', async ({
  page,
  node,
}) => {
  const cell = { cell_type: 'code', metadata: {}, execution_count: null, outputs: [] };
  const notebook = {
    nbformat: 4,
    nbformat_minor: 4,
    metadata: {
      kernelspec: { name: 'python3', display_name: 'Python 3', language: 'python' },
      // The upload needs two pieces.
      padding: randomBytes(1_200_000).toString('base64'),
    },
    cells: [
      {
        ...cell,
        metadata: { tags: ['parameters'] },
        source:
          'units = 1  # Sold per day\nprice = 5.0\ncurrency = "$US"\nlimit = None\nregion = "EU"\nbundle = "gold"',
      },
      { ...cell, source: 'print("Revenu:", units * price, currency, limit, [region, bundle])' },
    ],
  };
  const choose = (name: string, text: string) =>
    page
      .getByLabel('Upload a notebook')
      .setInputFiles({ name, mimeType: 'application/json', buffer: Buffer.from(text) });
  await page.goto('/new');
  await choose('sales.csv', 'a,b');
  await expect(page.getByRole('alert')).toContainText('sales.csv is not a Jupyter notebook');
  await choose('Umsätze (1).ipynb', `\uFEFF${JSON.stringify(notebook)}`);
  await expect(region(page, 'Preview')).toContainText('Revenu:');
  await page.getByLabel(/^units/).fill('6');
  await page.getByLabel(/^region/).fill('');
  // A day that is months away, so that the schedule starts nothing during the test.
  await page.getByLabel('Repeat').selectOption('Cron expression');
  const month = ((new Date().getMonth() + 6) % 12) + 1;
  await page.getByLabel('Expression', { exact: true }).fill(`0 7 1 ${month} *`);
  await expectAccessible(page);
  await expectFitsPhone(page);
  await button(page, 'Schedule').click();
  await expect(page).toHaveURL('/w/Umsatze_1');

  await page.getByRole('link', { name: 'Open form' }).click();
  await choose(
    'Umsätze (2).ipynb',
    JSON.stringify(notebook).replace('Revenu:', 'Revenue:').replace('5.0', '7.0'),
  );
  await expect(page.getByLabel(/^price/)).toHaveValue('7');
  await button(page, 'Save').click();
  await expect(page.locator('.title')).toContainText('version 2');
  await button(page, 'Start').click();
  await expect(page).toHaveURL('/w/Umsatze_1/1');
  expect(await node.ended('Umsatze_1', 1)).toBe('SUCCEEDED');
  await expect(region(page, 'Results')).toContainText("Revenue: 42.0 $US None ['', 'gold']");
});

test('a Metaflow card runs its scripts in an opaque origin', async ({ page, node }) => {
  const card = `<body><script>
    let access = "readable";
    try { parent.document.title } catch { access = "denied" }
    document.body.append("origin " + window.origin + ", parent " + access)
  </script></body>`;
  const script = `echo '${card}' | tee "$$TUTTI_ATTACHMENTS/other.txt" > "$$TUTTI_ATTACHMENTS/card-1-default.html"`;
  const jobs = [{ job: { id: 'train', type: 'shell', script } }];
  await node.push(JSON.stringify({ workflow: { id: 'carded', owner: 'ana', jobs } }));
  expect(await node.run('carded')).toBe('SUCCEEDED');
  await page.goto('/w/carded/1');
  await expect(page.frameLocator('iframe').getByText('origin null, parent denied')).toBeVisible();
  await expect(page.locator('iframe')).toHaveAttribute('title', 'card-1-default.html');
  await expectFitsPhone(page);

  const policy = (await fetch(`${node.server}/card-frame.html`)).headers.get(
    'Content-Security-Policy',
  );
  expect(policy).toMatch(/^sandbox allow-scripts; default-src 'none';.*frame-ancestors 'self'$/);
});
