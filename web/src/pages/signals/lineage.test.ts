import { expect, test } from 'vitest';
import { datasetLabel } from './lineage';

test.each([
  ['postgres://db', 'shop.marts.orders', 'orders', 'shop.marts, postgres://db'],
  ['file', '/srv/landing/orders.csv', 'orders.csv', '/srv/landing, file'],
  ['s3://exports', 'orders.csv', 'orders.csv', 's3://exports'],
])('a dataset of %s is labeled with its own name', (namespace, name, title, detail) => {
  expect(datasetLabel({ namespace, name })).toEqual({ title, detail });
});
