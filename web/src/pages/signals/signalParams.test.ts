import { expect, test } from 'vitest';
import { readSignalParams, writeSignalParams } from './signalParams';

test('params keep their types on the way through the form', () => {
  const params = { day: 20261203, text: '20261203', zip: '01234', big: 2n ** 60n, odd: ' a=b ' };
  expect(readSignalParams(writeSignalParams(params))).toEqual(params);
});

test('a line that is no param is named', () => {
  expect(() => readSignalParams('a=1\r\n\r\nb')).toThrow('Line 3');
});
