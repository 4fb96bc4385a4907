// Writes the schemas of the server's OpenAPI document as TypeScript, for members.ts.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import openapi, { astToString } from 'openapi-typescript';

const folder = '../actors/api/openapi';
const parts = readdirSync(folder)
  .filter((name) => name.endsWith('.json'))
  .map((name) => JSON.parse(readFileSync(`${folder}/${name}`, 'utf8')));
const schemas = Object.assign({}, ...parts.map((part) => part.components?.schemas));
const document = { openapi: parts.find((part) => part.openapi).openapi, components: { schemas } };
writeFileSync(
  'tests/contract/openapi.d.ts',
  astToString(await openapi(document, { emptyObjectsUnknown: true })),
);
