import { expect, test } from 'vitest';
import { readDataReport } from './dataReport';
import { readNotebook } from './notebook';

const outputsOf = (...outputs: unknown[]) =>
  readNotebook(JSON.stringify({ cells: [{ cell_type: 'code', outputs }] }))?.[0]?.outputs;

test('a stream reads as in a terminal', () => {
  const text = ['\x1b[1;31mred\x1b[0m\r\n', '10 %\r50 %\r100 %\r\n'];
  expect(outputsOf({ output_type: 'stream', name: 'stderr', text })).toEqual([
    { kind: 'stderr', text: 'red\n100 %' },
  ]);
});

test('an image is preferred to its description', () => {
  const data = { 'text/plain': '<Figure>', 'image/png': ['AA\n', 'BB\n'] };
  expect(outputsOf({ output_type: 'display_data', data })).toEqual([
    { kind: 'image', url: 'data:image/png;base64,AABB' },
  ]);
});

test.each(['', '{', 'null', '[]', '{"worksheets": []}'])('%j is no notebook', (text) => {
  expect(readNotebook(text)).toBeUndefined();
});

test('fields of the wrong type are left out of a notebook', () => {
  const cells = [null, { cell_type: 7, source: [{}, 'x'], outputs: 'none', attachments: [1] }];
  expect(readNotebook(JSON.stringify({ cells }))).toMatchObject([{ source: 'x', outputs: [] }]);
});

test('a preview of any shape becomes rows of strings', () => {
  const preview = { columns: [{ name: 1 }, { name: 'b' }], rows: [[{ a: 1 }], 'row'] };
  expect(readDataReport({ preview, models: 'none' })).toEqual({
    preview: {
      columns: [
        { name: '1', type: '' },
        { name: 'b', type: '' },
      ],
      rows: [['{"a":1}', null]],
      truncated: false,
    },
  });
});
