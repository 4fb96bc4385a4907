import { expect, test } from 'vitest';
import { inputText } from './inputText';

test.each([
  [{ join_keys: ['day'] }, ''],
  [{ whole: true }, 'all of it'],
  [{ within: { d: 'month' }, window: { so_far: true } }, 'within the month, so far'],
  [{ within: { d: 'day' }, window: { from: -6, to: 0, gaps: true } }, 'day-6 to day, with gaps'],
  [{ within: { d: 'day' }, window: { from_start_of: 'year' } }, 'start of the year to day'],
])('%j reads "%s"', (entry, expected) => {
  expect(inputText(entry)).toBe(expected);
});
