import { expect, test } from 'vitest';
import { fromBase64, nextFailure, unpack, withRanges } from './cells';
import { centredOn, frameOf, indexAt, WHOLE, zoomed } from './geometry';
import { paint, paletteOf, TONE, tonesOf, type Colouring } from './paint';

const LETTERS = {
  [TONE.gap]: ' ',
  [TONE.idle]: '.',
  [TONE.dimmed]: '-',
  [TONE.run]: 'r',
  [TONE.retry]: 'q',
  [TONE.fail]: 'F',
};
const palette = new Uint32Array(64).map((_, tone) => (LETTERS[tone] ?? 'o').charCodeAt(0));
const cellsOf = (codes: string) => Uint8Array.from(codes, Number);

function picture(
  codes: string,
  rows: number,
  width: number,
  height: number,
  how: Colouring = {},
  view = WHOLE,
) {
  const pixels = new Uint32Array(width * height);
  paint(
    pixels,
    tonesOf(cellsOf(codes), how),
    palette,
    { rows, columns: Math.ceil(codes.length / rows), width, height },
    view,
  );
  return String.fromCharCode(...pixels).match(new RegExp(`.{${width}}`, 'g'));
}

test('cells fill columns from the top down, and end with the loop', () => {
  expect(picture('18130', 2, 6, 4)).toEqual(['oooo..', 'oooo..', 'FFrr  ', 'FFrr  ']);
});

test('a pixel shows the cell that needs most attention', () => {
  expect(picture('111310000000', 2, 3, 1)).toEqual(['ro.']);
});

test('the highest cell wins wherever it lies under a pixel', () => {
  for (let i = 0; i < 33; i++)
    expect(picture('1'.repeat(i) + '3' + '0'.repeat(32 - i), 11, 1, 1)).toEqual(['r']);
});

test('each cell has the tone that it would have alone', () => {
  const cells = cellsOf('180118011801311');
  const durations = Uint8Array.of(10, 255, 0, 200, 10, 255, 0, 200, 10, 99, 0, 200, 0, 130, 90);
  const tones = (from: number, to: number) => [
    ...tonesOf(cells.subarray(from, to), {
      byDuration: true,
      durations: durations.subarray(from, to),
      scale: [10, 255],
    }),
  ];
  expect(tones(0, 15)).toEqual([...cells].flatMap((_, i) => tones(i, i + 1)));
});

test('one failure has four pixels wherever it lies', () => {
  for (let i = 0; i < 391; i++) {
    const codes = '5'.repeat(i) + '8' + '1'.repeat(390 - i);
    expect(picture(codes, 17, 7, 5)?.join('').replace(/[^F]/g, '')).toBe('FFFF');
  }
});

test('one cell that differs from thousands around it has its tone and its pixel', () => {
  for (const i of [0, 1, 2046, 2047, 2048, 2049, 4095, 4096, 5002]) {
    const codes = '1'.repeat(i) + '3' + '1'.repeat(5002 - i);
    const cells = cellsOf(codes);
    expect(tonesOf(cells, {}).indexOf(TONE.run)).toBe(i);
    const durations = cells.map((code) => 10 * code);
    const tones = tonesOf(cells.fill(1), { byDuration: true, durations, scale: [10, 30] });
    expect(tones.indexOf(TONE.stopped - 1)).toBe(i);
    const x = Math.floor(i / 100);
    expect(picture(codes, 50, 101, 1)?.[0]?.indexOf('r') ?? 0).toBe(Math.floor(i / 50));
    expect(picture(codes.padEnd(5100, '1'), 10, 51, 1)).toEqual([
      'o'.repeat(x) + 'r' + 'o'.repeat(50 - x),
    ]);
  }
});

test('a wide band ends where the tone changes, and at a gap', () => {
  const band = (letter: string) => letter.repeat(20);
  expect(picture(band('1111') + band('3333') + band('0000'), 4, 60, 1)).toEqual([
    band('o') + band('r') + band('.'),
  ]);
  expect(picture('1'.repeat(24), 8, 15, 1)).toEqual(['oooo oooo oooo ']);
});

test('long stretches that repeat are decoded like any others', () => {
  for (const length of [767, 768, 769, 1536, 4000]) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i === 2400 ? 0x83 : 0x10 + (i % 3)));
    const text = btoa(String.fromCharCode(...bytes));
    expect(fromBase64(text).join()).toBe(bytes.join());
    expect(unpack(text, 2 * length).join()).toBe([...bytes].map((x) => [x >> 4, x & 15]).join());
  }
});

test('a zoomed view shows its part, with gaps between large cells', () => {
  expect(picture('1183', 1, 10, 1, {}, { zoom: 2, x: 2, y: 0 })).toEqual(['FFFF rrrr ']);
});

test('a status or a cause dims all else', () => {
  expect(picture('1830', 1, 8, 2, { only: [3] })?.[0]).toBe('----rr..');
  expect(picture('1880', 1, 8, 2, { ranges: [[3, 3]] })?.[0]).toBe('----FF..');
});

test('by duration the longest has the strongest tone, whatever its status', () => {
  const tones = tonesOf(cellsOf('813'), {
    byDuration: true,
    durations: Uint8Array.of(10, 99),
    scale: [10, 50],
  });
  expect([...tones]).toEqual([TONE.duration, TONE.stopped - 1, TONE.dimmed]);
});

test('each tone has its colour of the theme, in short notation too', () => {
  const colours = paletteOf((name) => (name === '--m-fail' ? '#b3270a' : '#fff'));
  expect([colours[TONE.gap], colours[TONE.fail]]).toEqual([0xffffffff, 0xff0a27b3]);
});

test('zooming keeps the cell under the pointer, and any cell can be reached', () => {
  const frame = frameOf({ rows: 500, columns: 2000 }, 1111, 283);
  expect(indexAt(frame, zoomed(frame, WHOLE, 9, [700, 90]), [700, 90])).toBe(
    indexAt(frame, WHOLE, [700, 90]),
  );
  expect(indexAt(frame, centredOn(frame, 999_999, Infinity), [1110, 282])).toBe(999_999);
});

test('ranges change the statuses that were fetched', () => {
  const cells = withRanges(unpack(btoa('\x81\x30'), 3), { total: 4, runs: [2, -1, 1, 6, 1, 3] });
  expect(cells.join('')).toBe('8163');
  expect([nextFailure(cells, 0), nextFailure(cells, 2)]).toEqual([2, 0]);
});
