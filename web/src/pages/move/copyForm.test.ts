import { expect, test } from 'vitest';
import { copyForm } from './copyForm';

const copy = {
  from: { path: '/srv/in.json', records: 'data.items' },
  to: { connection: 'dwh', table: 'orders' },
  mode: 'merge',
  key: ['id'],
  newest: 'updated_at',
  cursor: { column: 'day', lookback: '7d' },
  rename: { 'Order no.': 'id' },
  columns: { price: 'decimal(12,2)' },
  null_values: { price: ['NA', '0,0'], note: '-', country: [] },
  add_columns: { file: 'file_name()' },
};

test('the form keeps the settings of a load, except those of another mode', () => {
  const values = copyForm.read({ copy: { ...copy, evolve: 'false' } });
  expect(copyForm.write(values).keys.copy).toEqual({ ...copy, evolve: false });
  expect(copyForm.write({ ...values, mode: 'replace', where: 'a = 1' }).keys.copy).toMatchObject({
    where: 'a = 1',
    newest: undefined,
    cursor: undefined,
  });
});
