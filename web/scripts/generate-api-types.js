// Writes the server's OpenAPI document as TypeScript. Only the type check reads the result.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import openapi, { astToString } from 'openapi-typescript';

const DIRECTORY = '../actors/api/openapi';

const parts = readdirSync(DIRECTORY)
  .filter((name) => name.endsWith('.json') && name !== 'examples.json')
  .map((name) => JSON.parse(readFileSync(`${DIRECTORY}/${name}`, 'utf8')));
const document = { openapi: parts.find((part) => part.openapi).openapi, paths: {}, components: {} };

for (const { paths = {}, components = {} } of parts) {
  for (const [kind, entries] of Object.entries(components))
    Object.assign((document.components[kind] ??= {}), entries);
  for (const [path, operations] of Object.entries(paths)) {
    if (!/^\/(api\/v3|auth)\//.test(path)) continue;
    // The form in which src/api/routes.ts builds a route.
    const route = path.replace('/api/v3', '').replace(/\{\w+\}/g, '{}');
    Object.assign((document.paths[route] ??= {}), operations);
  }
}

const types = await openapi(document, {
  defaultNonNullable: false,
  emptyObjectsUnknown: true,
  rootTypes: true,
  rootTypesKeepCasing: true,
  rootTypesNoSchemaPrefix: true,
});
mkdirSync('generated', { recursive: true });
writeFileSync('generated/openapi.d.ts', astToString(types));
