import { STATUSES } from './cells';
import { cellSize, clamp, type Frame, type View } from './geometry';

// A tone is an index into the palette. Of the cells under one pixel, the highest tone is shown.
export const TONE = {
  gap: 0,
  idle: 1,
  dimmed: 2,
  ok: 3,
  duration: 7,
  stopped: 39,
  run: 40,
  wait: 41,
  retry: 42,
  fail: 43,
};
const OK_SHADES = TONE.duration - TONE.ok;
const DURATION_SHADES = TONE.stopped - TONE.duration;
const BY_CODE = [TONE.idle, TONE.ok, TONE.stopped, TONE.run, TONE.wait, TONE.retry];
const GAP_FROM_PX = 5;
const BLOCK_CELLS = 2048;
/** For fewer pixels a loop is quicker than a call of `fill`. */
const FILL_FROM_PX = 16;

export interface Colouring {
  byDuration?: boolean;
  durations?: Uint8Array;
  /** The duration codes of the palest and the strongest shade. */
  scale?: [number, number];
  /** Iterations with another status code, or outside these ranges, are dimmed. */
  only?: readonly number[];
  ranges?: number[][];
}

function toneOf(
  code: number,
  took: number,
  { byDuration, only, scale: [low, high] = [0, 0] }: Colouring,
) {
  const shade = (shades: number) =>
    took
      ? clamp(Math.floor((shades * (took - low)) / Math.max(8, high - low)), 0, shades - 1)
      : shades >> 1;
  const tone = BY_CODE[code] ?? TONE.fail;
  if (tone === TONE.idle) return tone;
  if (only && !only.includes(code)) return TONE.dimmed;
  if (byDuration) return took ? TONE.duration + shade(DURATION_SHADES) : TONE.dimmed;
  return tone === TONE.ok ? tone + shade(OK_SHADES) : tone;
}

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * Whether the bytes `from` up to `to` are all the same, as most of a large loop is. It reads four
 * at a time, so it also says no if a close neighbour differs.
 */
function isEven(bytes: Uint8Array, from: number, to: number) {
  const first = (bytes.byteOffset + from) >> 2;
  const end = (bytes.byteOffset + to + 3) >> 2;
  if (from >= to || to > bytes.length || 4 * end > bytes.buffer.byteLength) return false;
  const words = new Int32Array(bytes.buffer, 4 * first, end - first);
  const four = Math.imul(bytes[from] ?? 0, 0x01010101);
  for (let i = words.length - 1; i >= 0; i--) if (words[i] !== four) return false;
  return true;
}

/** Replaces each duration in `bytes` by what the table has for it and its status. */
function lookUp(bytes: Uint8Array, cells: Uint8Array, table: Uint8Array) {
  const [out, codes] = [viewOf(bytes), viewOf(cells)];
  let i = 0;
  // Four at a time, and not again where they repeat.
  for (let lastCode = -1, lastTook = -1, four = 0; i + 4 <= cells.length; i += 4) {
    const code = codes.getInt32(i, true);
    const took = out.getInt32(i, true);
    if (code !== lastCode || took !== lastTook)
      four =
        (table[((code & 0xff) << 8) | (took & 0xff)] ?? 0) |
        ((table[(code & 0xff00) | ((took >> 8) & 0xff)] ?? 0) << 8) |
        ((table[((code >> 8) & 0xff00) | ((took >> 16) & 0xff)] ?? 0) << 16) |
        ((table[((code >> 16) & 0xff00) | (took >>> 24)] ?? 0) << 24);
    out.setInt32(i, four, true);
    lastCode = code;
    lastTook = took;
  }
  for (; i < cells.length; i++) bytes[i] = table[((cells[i] ?? 0) << 8) | (bytes[i] ?? 0)] ?? 0;
}

export function tonesOf(cells: Uint8Array, how: Colouring) {
  const table = new Uint8Array(STATUSES.length * 256);
  for (let i = 0; i < table.length; i += how.durations ? 1 : 256)
    table[i] = toneOf(i >> 8, i & 255, how);
  // It holds the durations first, which spares the loop a test for their end.
  const tones = new Uint8Array(cells.length);
  tones.set(how.durations?.subarray(0, cells.length) ?? []);
  for (let from = 0; from < cells.length; from += BLOCK_CELLS) {
    const to = Math.min(cells.length, from + BLOCK_CELLS);
    if (isEven(cells, from, to) && (!how.durations || isEven(tones, from, to)))
      tones.fill(table[((cells[from] ?? 0) << 8) | (tones[from] ?? 0)] ?? 0, from, to);
    else lookUp(tones.subarray(from, to), cells.subarray(from, to), table);
  }
  if (!how.ranges) return tones;
  const chosen = tones.map((tone) => Math.min(tone, TONE.dimmed));
  for (const [first = 1, last = 0] of how.ranges)
    if (last <= tones.length) chosen.set(tones.subarray(first - 1, last), first - 1);
  return chosen;
}

/** For each pixel along one side, the cells `from` up to `to` that it shows; none in a gap. */
interface Spans {
  from: Int32Array;
  to: Int32Array;
}

function spans(pixels: number, start: number, size: number, cells: number, gaps: boolean) {
  const [from, to] = [new Int32Array(pixels), new Int32Array(pixels)];
  const edge = (pixel: number) => Math.min(cells, Math.floor(start + pixel / size + 1e-6));
  for (let i = 0, first = edge(0); i < pixels; i++) {
    const next = edge(i + 1);
    from[i] = first;
    if (next > first) to[i] = gaps ? first : next;
    else to[i] = first + 1;
    first = next;
  }
  return { from, to };
}

/** Raises the first `count` bytes of `highest` to the cells from `start` on. */
function raise(highest: DataView, cells: DataView, start: number, count: number) {
  let i = 0;
  // Four at a time. Tones are below 128, so the top bit of a byte can tell which one is higher.
  for (; i + 4 <= count; i += 4) {
    const held = highest.getInt32(i, true);
    const other = cells.getInt32(start + i, true);
    const wins = ((held | 0x80808080) - other) & 0x80808080;
    const mask = (wins - (wins >>> 7)) | 0;
    highest.setInt32(i, (held & mask) | (other & ~mask), true);
  }
  for (; i < count; i++)
    highest.setUint8(i, Math.max(highest.getUint8(i), cells.getUint8(start + i)));
}

/**
 * Gives each pixel the highest tone from its first to its last row. No pixel has more than
 * `between` rows between those. Nothing here branches by the data: that would cost more.
 */
function shrink(
  column: Uint8Array,
  byRow: Uint8Array,
  first: Int32Array,
  last: Int32Array,
  between: number,
) {
  for (let y = 0; y < column.length; y++) {
    const other = byRow[last[y] ?? 0] ?? 0;
    const lead = (byRow[first[y] ?? 0] ?? 0) - other;
    column[y] = other + (lead & ~(lead >> 31));
  }
  for (let i = 1; i <= between; i++)
    for (let y = 0; y < column.length; y++) {
      const held = column[y] ?? 0;
      const lead = (byRow[Math.min((first[y] ?? 0) + i, last[y] ?? 0)] ?? 0) - held;
      column[y] = held + (lead & ~(lead >> 31));
    }
}

/** Returns a function that gives the tones of the pixels that show the columns `from` up to `to`. */
function columnReader(tones: Uint8Array, rows: number, down: Spans) {
  const top = down.from[0] ?? 0;
  const count = Math.min(rows, Math.max(...down.to)) - top;
  // Its last byte stays a gap, for the pixels without a row.
  const byRow = new Uint8Array(count + 1);
  const first = down.from.map((row, y) => (row < (down.to[y] ?? 0) ? row - top : count));
  const last = down.to.map((end, y) => (first[y] === count ? count : end - 1 - top));
  const between = Math.max(...last.map((row, y) => row - (first[y] ?? 0))) - 1;
  const [highest, cells] = [viewOf(byRow), viewOf(tones)];
  const column = new Uint8Array(first.length);
  return (from: number, to: number) => {
    byRow.fill(TONE.gap);
    for (let start = from * rows + top; start < to * rows; start += rows)
      raise(highest, cells, start, Math.min(count, tones.length - start));
    shrink(column, byRow, first, last, between);
    return column;
  };
}

/** The end of the band of pixels from `x` on that have the same tones from top to bottom. */
function bandEnd(tones: Uint8Array, rows: number, { from, to }: Spans, x: number) {
  const start = (from[x] ?? 0) * rows;
  let end = x + 1;
  while (end < from.length && from[end] === from[x] && to[end] === to[x]) end++;
  if (!isEven(tones, start, (to[x] ?? 0) * rows)) return end;
  for (; end < from.length; end++) {
    const first = (from[end] ?? 0) * rows;
    const known = from[end] === from[end - 1] && to[end] === to[end - 1];
    if (!known && !(tones[first] === tones[start] && isEven(tones, first, (to[end] ?? 0) * rows)))
      break;
  }
  return end;
}

/** Fills `pixels`, row by row, with colours of the palette. */
export function paint(
  pixels: Uint32Array,
  tones: Uint8Array,
  palette: Uint32Array,
  frame: Frame,
  view: View,
) {
  const { width, height, rows } = frame;
  const [w, h] = cellSize(frame, view.zoom);
  const across = spans(width, view.x, w, frame.columns, w >= GAP_FROM_PX);
  const down = spans(height, view.y, h, rows, h >= GAP_FROM_PX);
  const readColumn = columnReader(tones, rows, down);
  const [retries, failures]: [number[], number[]] = [[], []];
  const widenFrom = w < 2 || h < 2 ? TONE.retry : 256;
  for (let x = 0, end = 0; x < width; x = end) {
    const column = readColumn(across.from[x] ?? 0, across.to[x] ?? 0);
    end = bandEnd(tones, rows, across, x);
    const band = end - x;
    for (let y = 0, start = x; y < height; y++, start += width) {
      const tone = column[y] ?? 0;
      const colour = palette[tone] ?? 0;
      if (band >= FILL_FROM_PX) pixels.fill(colour, start, start + band);
      else for (let at = start; at < start + band; at++) pixels[at] = colour;
      if (tone < widenFrom) continue;
      for (let at = start; at < start + band; at++)
        (tone === TONE.fail ? failures : retries).push(at);
    }
  }
  // Trouble is never smaller than two pixels each way. At the far edges it grows inwards.
  const widen = (places: number[], colour = 0) => {
    for (const at of places) {
      const dx = w >= 2 ? 0 : (at + 1) % width ? 1 : -1;
      const dy = h >= 2 ? 0 : at + width < pixels.length ? width : -width;
      pixels[at] = pixels[at + dx] = pixels[at + dy] = pixels[at + dx + dy] = colour;
    }
  };
  widen(retries, palette[TONE.retry]);
  widen(failures, palette[TONE.fail]);
}

/** `token` gives a colour of the theme as `#rgb` or `#rrggbb`. */
export function paletteOf(token: (name: string) => string) {
  const read = (name: string) => {
    const hex = token(name).slice(1);
    return (hex.match(hex.length > 4 ? /../g : /./g) ?? []).map((x) =>
      parseInt(x.padEnd(2, x), 16),
    );
  };
  const known: Record<string, number[]> = {};
  const channels = (name: string) => (known[name] ??= read(name));
  const mix = (from: string, to = from, part = 0) => {
    const target = channels(to);
    return [...channels(from).map((x, i) => x + part * ((target[i] ?? x) - x)), 255];
  };
  const shades = (length: number, shade: (part: number) => number[]) =>
    Array.from({ length }, (_, i) => shade(i / (length - 1)));
  const colours = [
    mix('--m-gap'),
    mix('--m-idle'),
    mix('--m-ok', '--surface', 0.66),
    ...shades(OK_SHADES, (part) => mix('--m-ok', '--surface', 0.4 * (1 - part))),
    ...shades(DURATION_SHADES, (part) => mix('--m-idle', '--run', 0.1 + 0.9 * part)),
    ...['--control-line', '--m-run', '--wait', '--m-retry', '--m-fail'].map((name) => mix(name)),
  ];
  return new Uint32Array(new Uint8Array(colours.flat()).buffer);
}
