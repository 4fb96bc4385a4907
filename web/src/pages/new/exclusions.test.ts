import { expect, test } from 'vitest';
import { packNotebook } from './bundle';

const pack = (name: string) => packNotebook(new File(['{"cells": []}'], name));

test.each(['id_rsa.ipynb', '.env.ipynb', 'prod.env', 'server.key'])('%s is not packed', (name) =>
  expect(pack(name)).rejects.toThrow('Bundles leave out'),
);

test.each(['keys.ipynb', 'prod.env.ipynb', 'xenv', '.env.example'])('%s is packed', (name) =>
  expect(pack(name)).resolves.toHaveProperty('digest'),
);
