import { expect, test } from 'vitest';
import { completionsAfter } from './completion';
import { jobOf, paramKeys, toYaml, withJob } from './documents';
import { fixOf } from './validation';

test('completion follows indentation, lists and braces, and keeps out of scripts', () => {
  const job = {
    properties: { type: { enum: ['Shell'] }, retry: { anyOf: [{ properties: { errors: {} } }] } },
  };
  const schema = {
    definitions: { job },
    properties: { jobs: { items: { properties: { job: { $ref: '#/definitions/job' } } } } },
  };
  const labels = (text: string) =>
    completionsAfter(text, { schema, templates: ['sql'], params: ['day'] }).map(
      ({ label }) => label,
    );
  expect(labels('jobs:\n- job:\n    id: a\n\n    r')).toEqual(['type', 'retry']);
  expect(labels('jobs:\n  - job: {id: "a, {", retry: {e')).toEqual(['errors']);
  expect(labels('jobs:\n  - job: {retry: {errors: 1}, type: ')).toEqual(['Shell', 'sql']);
  expect(labels('jobs: |\n  j')).toEqual([]);
  expect(labels('jobs: |\n  echo ${d')).toContain('day');
});

test('values of a form keep their types in YAML', () => {
  const params = {
    a: { type: 'STRING_ARRAY', value: ['NO', '010', '12e5'] },
    b: { type: 'DOUBLE_ARRAY', value: [1, 0.5] },
    c: { type: 'LONG_ARRAY', value: [] },
  };
  expect(toYaml(paramKeys(params)).replace(/\s+/g, ' ')).toBe(
    'a: - "NO" - "010" - "12e5" b: - 1.0 - 0.5 c<LONG_ARRAY>: [] ',
  );
});

test('a new job is linked as the document links its jobs, and the rest stays', () => {
  const added = (keys: string) =>
    withJob(`workflow:\n  ${keys}\n  jobs:\n    - job: {id: a}\n`, jobOf('b', 'sql', {}), 'a');
  expect(added('v: 3.10 # why')).toContain(
    'v: 3.10 # why\n  jobs:\n    - job: {id: a, transition: [b]}\n',
  );
  expect(added('dag: {a: [OTHERWISE c]}')).toContain('[b, OTHERWISE c]');
  expect(added('dag: sequential')).not.toContain('transition');
});

test('a fix replaces the word at its position with the suggestion', () => {
  const at = (column: number, suggestion?: string) =>
    fixOf('x:\n😀: [NO, IF x THEN sore]', { line: 2, column, message: '', suggestion })?.text;
  expect(at(5, '"NO"')).toContain('["NO", IF');
  expect(at(9)).toBeUndefined();
});
