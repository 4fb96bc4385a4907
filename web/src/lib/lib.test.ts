import { expect, test } from 'vitest';
import type { Params } from '../api/types';
import { cli, operand } from './cli';
import { longestWay } from './dag';
import { duration, percent } from './format';
import { parseJson, toJson } from './json';
import { parsePlace, placeHref, placeName } from './links';
import { choicesOf, defaultText, parseValue, readParams, typeWords } from './params';
import { describeTrigger, entryOf, everyMorning, rhythmOf } from './schedule';
import { hasEnded, statusOf } from './status';

test('durations carry over instead of showing 60 of a unit', () => {
  expect([999.6, 59_600, 72_000, 3_599_000, 90_000_000].map(duration)).toEqual([
    '1.0 s',
    '1 min',
    '1 min 12 s',
    '1 h',
    '1 d 1 h',
  ]);
});

test('only what is complete has 100 %', () => {
  expect(percent(999_999, 1e6)).toBe('99 %');
});

test('types have plain words', () => {
  expect(['LONG', 'STRING_ARRAY', 'BOOLEAN_ARRAY', 'STRING_MAP'].map(typeWords)).toEqual([
    'integer',
    'list of texts',
    'list of true or false',
    'JSON',
  ]);
});

test('a name and its address mean the same place', () => {
  const place = { workflow: 'w', instance: 212, path: ['fit', 'file=a/b,n=1', 'model'] };
  expect(parsePlace(placeName(place))).toEqual(place);
  expect(placeHref({ ...place, run: 2 })).toBe('/w/w/212.2/fit/file=a%2Fb,n=1/model');
  expect(placeName({ workflow: 'w', instance: 1, path: ['call', 'jobs', 'each', '2', 'a'] })).toBe(
    'w/1/call/each[2]/a',
  );
  expect(parsePlace('sales/daily')).toBeUndefined();
});

test('a name that begins with a dash is no option of a command', () => {
  expect(cli('limit', 'set', ...operand('--remove'), 2)).toBe('tutti limit set -- --remove 2');
});

test('a rhythm has no time of day, which would be that of another zone', () => {
  expect(['0 7 * * *', '30 6 * * 1-5', '*/15 * * * *'].map((cron) => rhythmOf({ cron }))).toEqual([
    'Daily',
    'Monday through Friday',
    'Every 15 minutes',
  ]);
});

test('a failed attempt waits for its retry until the next one is there', () => {
  expect(hasEnded('USER_FAILED')).toBe(false);
  expect(statusOf('USER_FAILED', 'past').word).toBe('Failed');
});

test.each([
  ['LONG', '1.5'],
  ['LONG', '9223372036854775808'],
  ['DOUBLE', ''],
  ['DOUBLE', '1,5'],
  ['BOOLEAN', 'yes'],
  ['STRING_MAP', '[1]'],
  ['LONG_ARRAY', '[1'],
  ['DOUBLE_ARRAY', '1,5\n2,5'],
])('a %s refuses "%s"', (type, text) => {
  expect(() => parseValue(type, text)).toThrow();
});

test.each([[['a', 'b']], [['a, b', '']], [['[x]']]])(
  'the list %j reads back from its field',
  (value) => {
    expect(parseValue('STRING_ARRAY', defaultText({ type: 'STRING_ARRAY', value }))).toEqual(value);
  },
);

test('the decimals of users keep their digits, and other fields are numbers', () => {
  const options = '{"version":18.0,"rates":[1.10,0.0000001,123456789.123456789]}';
  const response = parseJson(`{"options":${options},"workers":[{"progress":1.0}]}`);
  expect(toJson(response)).toBe(`{"options":${options},"workers":[{"progress":1}]}`);
  expect(toJson(parseValue('STRING_MAP', options))).toBe(options);
  expect(parseValue('STRING_ARRAY', '[3.9, 3.10]')).toEqual(['3.9', '3.10']);
  expect(parseValue('DOUBLE_ARRAY', '[1.0, 1e3]')).toEqual([1, 1000]);
});

test('a form sends only what was changed, and a text stays as typed', () => {
  const params: Params = {
    kept: { type: 'LONG', value: 1 },
    computed: { type: 'LONG', expression: '1 + 1' },
    zip: { type: 'STRING', value: '' },
    table: { type: 'STRING', validator: '@NotEmpty' },
  };
  expect(readParams(params, { computed: '', zip: '007' })).toEqual({
    values: { zip: { type: 'STRING', value: '007' } },
    errors: { table: 'A value is required.' },
  });
});

test('a validator gives choices only if it allows nothing else', () => {
  expect(choicesOf({ type: 'LONG', validator: 'param == 1 || param == 2' })).toEqual(['1', '2']);
  expect(choicesOf({ type: 'LONG', validator: 'param == 1 || param > 5' })).toBeUndefined();
});

test('Monday is day 1 in Unix cron and day 2 in that of Quartz', () => {
  expect(describeTrigger(entryOf({ ...everyMorning(), rhythm: 'week' }))).toMatch(/07:00.*Monday/);
  expect(describeTrigger({ cron: '0 0 7 ? * 2' })).toContain('Monday');
});

test('the longest way takes the slower branch', () => {
  const edges = ['ab', 'ac', 'bd', 'cd'].map(([from = '', to = '']) => ({ from, to }));
  expect(
    Object.fromEntries(longestWay(edges, new Map(Object.entries({ a: 1, b: 9, c: 2, d: 1 })))),
  ).toEqual({ d: 'b', b: 'a' });
});
