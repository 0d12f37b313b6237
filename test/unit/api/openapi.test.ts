import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { describeApi } from '../../../src/api/openapi.ts';
import { routes } from '../../../src/api/routes.ts';

const root = join(import.meta.dirname, '../../..');

test('docs/openapi.json is generated from the route table', () => {
  const file = join(root, 'docs/openapi.json');
  const generated = `${JSON.stringify(describeApi(), null, 1)}\n`;
  if (process.env['REGENT_UPDATE'] === '1') writeFileSync(file, generated);
  assert.ok(readFileSync(file, 'utf8') === generated, 'outdated: run REGENT_UPDATE=1 ./regent test unit');
});

test('every declared route is in the table, with its own id and address', async () => {
  const modules = await Promise.all(
    globSync(join(root, 'src/api/routes/*.ts')).map((file) => import(pathToFileURL(file).href) as Promise<object>),
  );
  // A module exports routes, or a table of them.
  const exported = modules.flatMap((module) => Object.values(module)).flatMap((value) => [value, ...Object.values(value)]);
  const declared = exported.flatMap((value: { id?: string } | undefined) => value?.id ?? []);
  assert.deepEqual(routes.map(({ id }) => id).toSorted(), [...new Set(declared)].toSorted());
  assert.equal(new Set(routes.map(({ method, path }) => `${method} ${path}`)).size, routes.length);
});
