import { expect, test } from 'vitest';
import { outlineOf, readable } from './outline';

const step = (id: string, successors: Record<string, string> = {}, more = {}) => ({
  id,
  type: 'Python',
  transition: { successors },
  ...more,
});
const linesOf = (steps: ReturnType<typeof step>[]) =>
  outlineOf(steps).edges.map(({ from, to, label }) => [from, to, label]);
const gate = step(
  'if_publish',
  { publish: 'condition', end: 'true' },
  {
    type: 'NoOp',
    generated: true,
    params: { condition: { expression: "(params.getFromStep('score', 'value') > 0.5)" } },
  },
);

test('a gate of the Python SDK becomes a label, or a tag if nothing is upstream', () => {
  const rest = [gate, step('publish', { end: 'true' }), step('end')];
  expect(linesOf([step('score', { if_publish: 'true' }), ...rest])).toEqual([
    ['score', 'publish', 'if score > 0.5'],
    ['publish', 'end', undefined],
  ]);
  expect(outlineOf(rest).steps[0]?.tag).toBe('if score > 0.5');
});

test('a mapped Airflow task shows the trigger rule of its hidden expansion', () => {
  const expand = step('b.expand', { b: 'true' }, { generated: true, trigger_rule: 'ALL_DONE' });
  expect(
    linesOf([
      step('a', { 'b.expand': 'true' }),
      expand,
      step('b', {}, { trigger_rule: 'ALL_SUCCESS' }),
    ]),
  ).toEqual([['a', 'b', 'all done']]);
});

test("an author's own NoOp stays, whatever its name", () => {
  expect(linesOf([step('if_a', { a: 'n > 1' }, { type: 'NoOp' }), step('a')])).toEqual([
    ['if_a', 'a', 'if n > 1'],
  ]);
});

test.each([
  ['(a) && (b)', '(a) && (b)'],
  ["((n > 1) ? true : params['force'])", '(n > 1) || force'],
  ["((n > 1) ? false : (!params['force']))", '!(n > 1) && (!force)'],
  ['a ? b : false', 'a && b'],
  ['a ? b : c', 'a ? b : c'],
])('%s reads as %s', (expression, text) => expect(readable(expression)).toBe(text));
