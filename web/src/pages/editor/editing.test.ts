import { expect, test } from 'vitest';
import type { Param, Params } from '../../api/types';
import { completionsAfter } from './completion';
import { isStrict, jobOf, paramKeys, toYaml, withJob } from './documents';
import { fieldsOf } from './templates';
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
    completionsAfter(text, {
      schema,
      strict: false,
      templates: ['sql'],
      params: ['day'],
      jobs: [],
    }).map(({ label }) => label);
  expect(labels('jobs:\n- job:\n    id: a\n\n    r')).toEqual(['type', 'retry']);
  expect(labels('jobs:\n  - job: {id: "a, {", retry: {e')).toEqual(['errors']);
  expect(labels('jobs:\n  - job: {retry: {errors: 1}, type: ')).toEqual(['Shell', 'sql']);
  expect(labels('jobs: |\n  j')).toEqual([]);
  expect(labels('jobs: |\n  echo ${d')).toContain('day');
});

test.each([
  ['job:\n  script: |\n    echo $ex', true, true],
  ['job: {script: "echo $', true, true],
  ['job:\n  description: |\n    echo $ex', true, false],
  ['job:\n  script: |\n    echo $ex', false, false],
])('after %j, with strict %s, the outputs of jobs are offered: %s', (text, strict, isOffered) => {
  const vocabulary = { schema: {}, strict, templates: [], params: [], jobs: ['ex-tract.eu'] };
  const labels = completionsAfter(text, vocabulary).map(({ label }) => label);
  expect(labels.includes('ex_tract_eu__')).toBe(isOffered);
});

test.each([
  ['\uFEFF# sales\r\ntutti: 1\r\nworkflow: {id: [', true],
  ['{"workflow": {}, "tutti": 1}', true],
  ['workflow:\n  tutti: 1\n', false],
  ['', false],
])('%j is strict: %s', (text, expected) => {
  expect(isStrict(text)).toBe(expected);
});

test('each format has its place for the settings and params of a job', () => {
  const jobType = { name: 'report', settings: ['script', 'kubernetes'] };
  const values: Params = {
    script: { type: 'STRING', value: 'echo "$HOME"' },
    kubernetes: { type: 'MAP', value: { image: { type: 'STRING', value: 'debian' } } },
    timeout: { type: 'LONG', value: 5 },
  };
  const settings = { script: 'echo "$HOME"', kubernetes: { image: 'debian' } };
  expect(jobOf('a', jobType, values, true).job).toEqual({
    id: 'a',
    type: 'report',
    ...settings,
    params: { timeout: 5 },
  });
  expect(jobOf('a', jobType, values, false).job).toEqual({
    id: 'a',
    type: 'report',
    job_params: { script: settings.script, 'kubernetes<pmap>': settings.kubernetes, timeout: 5 },
  });
});

test('a form shows the script of a template as the format writes it', () => {
  const text: Param = { type: 'STRING', value: 'echo $$HOME' };
  const params: Params = {
    script: text,
    args: text,
    kubernetes: { type: 'MAP', value: { entrypoint: text } },
  };
  const jobType = { name: 'report', params, settings: ['script', 'kubernetes'] };
  expect(fieldsOf(jobType, false)).toEqual(params);
  expect(fieldsOf(jobType, true)).toMatchObject({
    script: { value: 'echo $HOME' },
    args: text,
    kubernetes: { value: { entrypoint: { value: 'echo $HOME' } } },
  });
});

test('values of a form keep their types in YAML', () => {
  const params: Params = {
    a: { type: 'STRING_ARRAY', value: ['NO', '010', '12e5'] },
    b: { type: 'DOUBLE_ARRAY', value: [1, 0.5] },
    c: { type: 'LONG_ARRAY', value: [] },
    d: { type: 'STRING_MAP', value: { type: 'LONG' } },
  };
  expect(toYaml(paramKeys(params)).replace(/\s+/g, ' ')).toBe(
    'a: - "NO" - "010" - "12e5" b: - 1.0 - 0.5 c<LONG_ARRAY>: [] d<STRING_MAP>: type: LONG ',
  );
});

test('a new job is linked as the document links its jobs, and the rest stays', () => {
  const added = (keys: string) =>
    withJob(
      `workflow:\n  ${keys}\n  jobs:\n    - job: {id: a}\n`,
      jobOf('b', { name: 'sql', settings: [] }, {}, false),
      'a',
    );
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
