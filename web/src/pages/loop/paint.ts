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

export interface Colouring {
  byDuration?: boolean;
  durations?: Uint8Array;
  /** The duration codes of the palest and the strongest shade. */
  scale?: [number, number];
  /** Iterations with another status code, or outside these ranges, are dimmed. */
  only?: readonly number[];
  ranges?: [number, number][];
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

export function tonesOf(cells: Uint8Array, how: Colouring) {
  const table = new Uint8Array(STATUSES.length * 256).map((_, i) => toneOf(i >> 8, i & 255, how));
  // It holds the durations first, which spares the loop a test for their end.
  const tones = new Uint8Array(cells.length);
  tones.set(how.durations?.subarray(0, cells.length) ?? []);
  for (let i = 0; i < cells.length; i++)
    tones[i] = table[((cells[i] ?? 0) << 8) | (tones[i] ?? 0)] ?? 0;
  if (!how.ranges) return tones;
  const chosen = tones.map((tone) => Math.min(tone, TONE.dimmed));
  for (const [first, last] of how.ranges)
    if (last <= tones.length) chosen.set(tones.subarray(first - 1, last), first - 1);
  return chosen;
}

/** For each pixel along one side, the cells `from` up to `to` that it shows; none in a gap. */
function spans(pixels: number, start: number, size: number, cells: number, gaps: boolean) {
  const edge = (pixel: number) => Math.min(cells, Math.floor(start + pixel / size + 1e-6));
  const from = new Int32Array(pixels).map((_, i) => edge(i));
  const to = from.map((first, i) =>
    gaps && edge(i + 1) > first ? first : Math.max(first + 1, edge(i + 1)),
  );
  return { from, to };
}

/** Raises each pixel of a column to the highest of its cells in one column of the grid. */
function raise(
  column: Uint8Array,
  cells: Uint8Array,
  { from, to }: ReturnType<typeof spans>,
  base: number,
) {
  for (let y = 0; y < column.length; y++) {
    let highest = column[y] ?? 0;
    const end = Math.min(cells.length, base + (to[y] ?? 0));
    for (let i = base + (from[y] ?? 0); i < end; i++) {
      // A maximum without a branch, which mixed shades would mispredict all the time.
      const lead = highest - (cells[i] ?? 0);
      highest -= lead & (lead >> 31);
    }
    column[y] = highest;
  }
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
  const column = new Uint8Array(height);
  const [retries, failures]: [number[], number[]] = [[], []];
  const widenFrom = w < 2 || h < 2 ? TONE.retry : 256;
  for (let x = 0; x < width; x++) {
    const [first = 0, end = 0] = [across.from[x], across.to[x]];
    if (!x || first !== across.from[x - 1] || end !== across.to[x - 1]) {
      column.fill(TONE.gap);
      for (let i = first; i < end; i++) raise(column, tones, down, i * rows);
    }
    for (let y = 0, at = x; y < height; y++, at += width) {
      const tone = column[y] ?? 0;
      pixels[at] = palette[tone] ?? 0;
      if (tone >= widenFrom) (tone === TONE.fail ? failures : retries).push(at);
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
  const channels = (name: string) => {
    const hex = token(name).slice(1);
    return (hex.match(hex.length > 4 ? /../g : /./g) ?? []).map((x) =>
      parseInt(x.padEnd(2, x), 16),
    );
  };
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
