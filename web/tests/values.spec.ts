import { execFileSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parse } from 'lossless-json';
import { parseNumber, valueText } from '../src/lib/json';
import {
  button,
  expectAccessible,
  expectFitsPhone,
  expectHeading,
  link,
  region,
  test,
} from './support';
import { BIN } from './support/node';
import { expect, pushPython } from './support/python';

const CHURN = `
import datetime as dt
from pathlib import Path
from typing import Literal
import pyarrow as pa
import pyarrow.csv
import tutti

@tutti.step
def load(sheet: Path) -> pa.Table:
    return pa.csv.read_csv(sheet)

@tutti.step(retries=0)
def features(customers: pa.Table, config: dict, day: dt.date) -> int:
    return len(customers["revenue"])

@tutti.workflow
def churn(sheet: Path, country: Literal["de", "fr"], day: dt.date = dt.date(2026, 1, 5), limit: int | None = None,
          plans: list[Literal["free", "pro"]] = ["pro"], note: str | None = None) -> int:
    return features(load(sheet), {"country": country, "limit": limit, "plans": plans, "note": note}, day)
`;

const csv = (text: string) => ({
  name: 'Q1 $ales.csv',
  mimeType: 'text/csv',
  buffer: Buffer.from(text),
});

test('a Python developer goes from a typed form and a failure to the argument values', async ({
  page,
  node,
}) => {
  await pushPython(node, 'churn', CHURN);

  await page.goto('/w/churn');
  const form = region(page, 'Start a run');
  await button(page, 'Start').click();
  await expect(form.getByText('A value is required.')).toHaveCount(2);
  const rows = Array.from({ length: 50 }, (_, i) => `${i},<b>shop ${i}</b>,${i * 2.5}`);
  await form.getByLabel(/^sheet/).setInputFiles(csv(['id,name,Revenue', ...rows].join('\n')));
  await expect(form.getByText('Uploaded Q1__ales.csv')).toBeVisible();
  await form.getByLabel('country').selectOption('fr');
  await form.getByLabel('free').check();
  await form.getByLabel(/^day/).fill('2026-02-01');
  await form.getByLabel('note').fill('null');
  await expect(form.getByLabel('limit')).toHaveValue('');
  await form.getByLabel('limit').fill('many');
  await button(page, 'Dry run').click();
  await expect(form.getByLabel('limit')).toHaveAccessibleDescription(/integer/);
  await expectAccessible(page);
  await expectFitsPhone(page);
  await form.getByLabel('limit').fill('');
  await button(page, 'Start').click();

  await expectHeading(page, 'churn/1');
  await expect(page.locator('.title')).toContainText('Failed');
  await page.locator('.node[title=features]').click();
  await link(page, 'Values').click();
  const argument = (name: string) => region(page, 'Arguments').getByRole('listitem', { name });
  await expect(argument('config')).toContainText(
    `{'country': 'fr', 'limit': None, 'plans': ['pro', 'free'], 'note': 'null'}`,
  );
  await expect(argument('day')).toContainText('2026-02-01');
  await expect(
    argument('customers').getByRole('row', { name: '1 <b>shop 1</b> 2.5' }),
  ).toBeVisible();
  await expect(argument('customers')).toContainText('First 20 of 50 rows');
  await expectAccessible(page);
  await expectFitsPhone(page);
  const download = page.waitForEvent('download');
  await link(page, 'Download customers.arrow').click();
  expect(await readFile(await (await download).path(), 'latin1')).toMatch(/^ARROW1.*shop 49/s);
  await argument('customers').getByRole('link', { name: 'load', exact: true }).click();
  await expect(region(page, 'Returned value')).toContainText('pyarrow.Table, 50 × 3');
  await expect(link(page, 'Download Q1__ales.csv')).toBeVisible();
});

test('the results of a Python run have the files that it has written', async ({ page, node }) => {
  const cwd = join(node.folder, 'report');
  await mkdir(cwd);
  const source = `import pathlib, tutti
@tutti.workflow(dynamic=True)
def report():
    pathlib.Path("total.csv").write_text("42")`;
  await writeFile(join(cwd, 'report.py'), source);
  execFileSync(join(BIN, 'tutti'), ['run', 'report.py'], {
    cwd,
    env: { ...process.env, PYTHONPATH: resolve('../sdk/python/src'), TUTTI_SERVER: node.server },
  });
  await page.goto('/w/report/1');
  await link(page, 'Results').click();
  const download = page.waitForEvent('download');
  await link(page, 'Download total.csv').click();
  expect(await readFile(await (await download).path(), 'utf8')).toBe('42');
});

test('an uploaded file reaches a Copy step @nightly', async ({ page, node }) => {
  await node.push(`{tutti: 1, workflow: {id: budget, owner: ana, params: {sheet: ''}, param_schema: {sheet: {format: file}},
    jobs: [job: {id: load, input_files: {budget.csv: $sheet}, copy: {from: {path: budget.csv}, to: {path: budget.parquet}}}]}}`);
  await page.goto('/w/budget');
  await page.getByLabel(/^sheet/).setInputFiles(csv('x'.repeat((16 << 20) + 1)));
  await expect(page.getByText('is larger than 16 MiB')).toBeVisible();
  await button(page, 'Start').click();
  await expect(page.getByText('The file is not uploaded yet.')).toBeVisible();
  await page.getByLabel(/^sheet/).setInputFiles(csv('team,total\nnorth,12\n'));
  await expect(page.getByText('Uploaded Q1')).toBeVisible();
  await button(page, 'Start').click();
  await expect(page.getByRole('row', { name: 'north 12' })).toBeVisible();
});

test('Plotly charts are drawn in the sandbox, without a network @nightly', async ({
  page,
  node,
}) => {
  const figure = (type: string) => ({ data: [{ type, x: ['north', '</script>'], y: [3, 5] }] });
  const outputs = [{ data: { 'application/vnd.plotly.v1+json': figure('scattergl') } }];
  const files = {
    'bars.plotly.json': JSON.stringify(figure('bar')),
    'cells.ipynb': JSON.stringify({ cells: [{ cell_type: 'code', outputs }] }),
    'report.html': `<script charset="utf-8" src="https://cdn.plot.ly/plotly-3.0.1.min.js"></script>
      <div id="a"></div><script>Plotly.newPlot("a", [{type: "surface"}])</script>`,
  };
  const script = Object.entries(files)
    .map(([name, text]) => `echo '${text}' > "$$TUTTI_ATTACHMENTS/${name}"`)
    .join('\n');
  const jobs = [{ job: { id: 'draw', type: 'shell', script } }];
  await node.push(JSON.stringify({ workflow: { id: 'charts', owner: 'ana', jobs } }));
  await node.run('charts');
  await page.goto('/w/charts/1/draw');
  const frame = (title: string) => page.frameLocator(`iframe[title="${title}"]`);
  await expect(frame('bars.plotly.json').locator('.bars .point')).toHaveCount(2);
  await expect(frame('Chart of the cell').locator('.scatter .point')).toHaveCount(2);
  await expect(frame('report.html').getByText('To see this surface chart')).toBeVisible();
});

test('a report says so if the sandbox blocks one of its files', async ({ context, node }) => {
  const script = `echo '<script src="vega.js"></script>' > "$$TUTTI_ATTACHMENTS/report.html"`;
  const jobs = [{ job: { id: 'draw', type: 'shell', script } }];
  await node.push(JSON.stringify({ workflow: { id: 'blocked', owner: 'ana', jobs } }));
  await node.run('blocked');
  // The usual page fails its test when the security policy blocks something.
  const page = await context.newPage();
  await page.goto('/w/blocked/1/draw');
  await expect(region(page, 'Results')).toContainText('needs files that cannot be loaded');
});

test('the start form passes hard values unchanged', async ({ page, node }) => {
  type Row = { name: string; type: string; default: unknown; value: unknown; repeat?: number };
  const table = await readFile('../test/fixtures/hard_values.json', 'utf8');
  const valueOf = ({ value, repeat }: Row) => (repeat ? String(value).repeat(repeat) : value);
  // A browser does not keep a carriage return in a field.
  const rows = (parse(table, null, parseNumber) as Row[]).filter(({ name }) => name !== 'control');
  const params = Object.fromEntries(
    rows.map(({ name, type, default: value }) => [
      name,
      { type, value: name === 'lines' ? '\n' : value },
    ]),
  );
  await node.push({
    properties: { owner: 'values' },
    workflow: {
      id: 'hard',
      params: { ...params, who: { type: 'STRING', value: '' } },
      steps: [{ step: { id: 'a', type: 'NoOp' } }],
    },
  });
  await page.goto('/w/hard');
  const field = (name: string) => page.locator(`form [name="${name}"]`);
  await field('who').fill('$workflow_id');
  await page.getByLabel('Replace references').check();
  for (const row of rows)
    await field(row.name)[row.type === 'BOOLEAN' ? 'selectOption' : 'fill'](
      valueText(valueOf(row)),
    );
  await button(page, 'Start').click();
  await expect(page).toHaveURL(/hard\/1/);
  await node.ended('hard', 1);
  const run = await fetch(`${node.server}/api/v3/workflows/hard/instances/1/runs/1`);
  const results = rows.map((row) => [row.name, { evaluated_result: valueOf(row) }]);
  expect(parse(await run.text(), null, parseNumber)).toMatchObject({
    params: { ...Object.fromEntries(results), who: { evaluated_result: 'hard' } } as object,
  });
});
