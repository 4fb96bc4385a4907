import { expect, test } from 'vitest';
import { linesOf, rangesOf, selectFailed, withRange, type Grid, type Selection } from './grid';

const columnsOf = (values: string[]) => values.map((value) => ({ value, states: 'mmmmmm' }));

test('the ranges of a selection cover exactly its cells', () => {
  const grid: Grid = {
    rows: ['eu', 'us'].flatMap((region) => ['a', 'b', 'c'].map((tier) => ({ region, tier }))),
    columns: columnsOf(['7', '6', '5', '4', '3', '2', '1', '0']),
  };
  let seed = 1;
  const random = (count: number) => (seed = (seed * 48271) % 2147483647) % count;
  const cell = () => ({ value: String(random(8)), row: random(6) });
  let selection: Selection = new Map();
  for (let round = 0; round < 200; round++) {
    selection = withRange(grid, selection, cell(), cell(), random(2) === 0);
    const ranges = rangesOf(grid, selection);
    const covers = (value: string, row: Record<string, string>) =>
      ranges.some(
        ({ from, to, params = {} }) =>
          from <= value &&
          value <= to &&
          Object.entries(params).every(([name, values]) => values.includes(row[name] ?? '')),
      );
    expect(grid.columns.map(({ value }) => grid.rows.map((row) => covers(value, row)))).toEqual(
      grid.columns.map(({ value }) => grid.rows.map((_, row) => !!selection.get(value)?.has(row))),
    );
  }
});

test('the failed cells are selected without the missing ones between them', () => {
  const grid: Grid = {
    rows: [{ region: 'eu' }, { region: 'us' }],
    columns: ['ff', 'mp', 'mf'].map((states, i) => ({ value: String(3 - i), states })),
  };
  expect(rangesOf(grid, selectFailed(grid))).toEqual([
    { from: '3', to: '3' },
    { from: '1', to: '1', params: { region: ['us'] } },
  ]);
});

test.each([
  [['2026-02-03', '2026-01-31', '2026-01-30'], '2026-02: 2; 2026-01: 29,30'],
  [['2026-10-25T03', '2026-10-25T02+01:00', '2026-10-25T02+02:00'], '2026-10-25: 2,3,4'],
  [['2026-W02', '2025-W52'], '2026: 1; 2025: 51'],
  [['2026-Q1', '2025-Q4'], '2026: 0; 2025: 3'],
  [['us', 'eu'], ': 0,1'],
])('%j are laid out as %s', (values, expected) => {
  const lines = linesOf({ rows: [{}], columns: columnsOf(values) });
  expect(
    lines.map(({ band, slots }) => `${band}: ${slots.map(({ slot }) => slot).join()}`).join('; '),
  ).toBe(expected);
});
