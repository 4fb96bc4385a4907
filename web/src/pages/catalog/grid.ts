// The layout of the partition grid, and its selection.
import type { PartitionGrid, PartitionSelection } from '../../api/types';
import type { Kind } from '../../lib/status';

/** Its columns are the values of the key, newest first. */
export type Grid = Pick<PartitionGrid, 'rows' | 'columns'>;
type Column = Grid['columns'][number];

/** Named by its value, so that it stays the same partition when newer ones arrive. */
export interface Cell {
  value: string;
  row: number;
}

/** The selected rows of each value. */
export type Selection = ReadonlyMap<string, ReadonlySet<number>>;

/** One row of the columns of a month, or of another band, oldest first. */
export interface Line {
  band: string;
  row: number;
  slots: { column: Column; slot: number; text: string }[];
}

export const STATES: Record<string, { kind: Kind; word: string }> = {
  f: { kind: 'fail', word: 'failed' },
  m: { kind: 'idle', word: 'missing' },
  s: { kind: 'wait', word: 'stale' },
  r: { kind: 'run', word: 'running' },
  p: { kind: 'ok', word: 'present' },
};

const PLAIN_VALUES_PER_LINE = 10;

export const needsRun = (states = '') => /[fms]/.test(states);
export const rowLabel = (grid: Grid, row: number) =>
  Object.values(grid.rows[row] ?? {}).join(' / ');

/** The hours of a day form a band, the days of a month, and the longer periods of a year. */
function positionOf({ value, date = value }: Column) {
  const hour = /^(\d{4}-\d\d-\d\d)[T -](\d\d)/.exec(value);
  const [, band = '', text = value] = hour ?? /^(\d{4}(?:-\d\d)?)-[WQ]?(\d\d?)$/.exec(date) ?? [];
  return { band, text, slot: band ? Number(text) - (hour ? 0 : 1) : 0 };
}

/** The newest band comes first. */
export function linesOf({ rows, columns }: Grid): Line[] {
  const bands: Omit<Line, 'row'>[] = [];
  for (const column of columns.toReversed()) {
    const { band, text, slot } = positionOf(column);
    let last = bands.at(-1);
    if (last?.band !== band || (!band && last.slots.length === PLAIN_VALUES_PER_LINE))
      bands.push((last = { band, slots: [] }));
    // An hour repeats when the clocks change.
    last.slots.push({ column, text, slot: Math.max(slot, (last.slots.at(-1)?.slot ?? -1) + 1) });
  }
  return bands.reverse().flatMap((band) => rows.map((_, row) => ({ ...band, row })));
}

/** Adds or removes the values and the rows from one cell to another. */
export function withRange(
  { columns }: Grid,
  base: Selection,
  from: Cell,
  to: Cell,
  adds = true,
): Selection {
  const ends = [from, to].map((cell) => columns.findIndex(({ value }) => value === cell.value));
  if (ends.includes(-1)) return base;
  const selection = new Map(base);
  for (const { value } of columns.slice(Math.min(...ends), Math.max(...ends) + 1)) {
    const rows = new Set(base.get(value));
    for (let row = Math.min(from.row, to.row); row <= Math.max(from.row, to.row); row++)
      rows[adds ? 'add' : 'delete'](row);
    selection.set(value, rows);
  }
  return selection;
}

export function selectAll({ rows, columns }: Grid): Selection {
  const all = new Set(rows.keys());
  return new Map(columns.map(({ value }) => [value, all]));
}

export function selectFailed({ rows, columns }: Grid): Selection {
  const failedRows = (states: string) => [...rows.keys()].filter((row) => states[row] === 'f');
  return new Map(columns.map(({ value, states }) => [value, new Set(failedRows(states))]));
}

/** By the letter of the state. */
export function countStates({ columns }: Grid, selection: Selection) {
  const counts: Record<string, number> = {};
  for (const { value, states } of columns)
    for (const row of selection.get(value) ?? [])
      counts[states.charAt(row)] = (counts[states.charAt(row)] ?? 0) + 1;
  return counts;
}

/** Lists stand for all their combinations, so only rows that differ in the last param share them. */
function paramsOf(grid: Grid, rows: number[]) {
  if (rows.length === grid.rows.length) return [undefined];
  const groups = new Map<string, Record<string, string[]>>();
  for (const row of rows) {
    const params = Object.entries(grid.rows[row] ?? {});
    const [name, value] = params.pop() ?? ['', ''];
    const key = JSON.stringify(params);
    const group =
      groups.get(key) ?? Object.fromEntries(params.map(([other, own]) => [other, [own]]));
    groups.set(key, { ...group, [name]: [...(groups.get(key)?.[name] ?? []), value] });
  }
  return [...groups.values()];
}

/** The same cells as ranges for the server, which decides what they need. */
export function rangesOf(grid: Grid, selection: Selection): PartitionSelection[] {
  const spans: { from: string; to: string; rows: number[] }[] = [];
  for (const { value } of grid.columns) {
    const rows = [...(selection.get(value) ?? [])].sort((a, b) => a - b);
    const last = spans.at(-1);
    if (last?.rows.join() === rows.join()) last.from = value;
    else spans.push({ from: value, to: value, rows });
  }
  return spans.flatMap(({ from, to, rows }) =>
    paramsOf(grid, rows).map((params) => ({ from, to, params })),
  );
}
