/** The walk through a failover names real states and actors, and architecture.md lists every chart. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodesOf } from '#model-tests';
import { allMachines } from '../../../tools/statecharts.ts';

const read = (file: string): string => readFileSync(join(import.meta.dirname, '../../..', file), 'utf8');
const machines = (await allMachines()).map(({ machine }) => machine);

test('each step of the failover names a state of its chart, and an actor that the state invokes', () => {
  const page = read('src/machines/README.md');
  const advice = 'edit src/machines/README.md';
  const steps = [...page.matchAll(/\| `(\w+)`: `([\w.]+)` \|(?: `(\w+)`)? \|/g)];
  assert.ok(steps.length >= 10);
  for (const [row, chart, path, actor] of steps) {
    const nodes = nodesOf(machines.find(({ id }) => id === chart)).filter((node) => `${node.path.join('.')}.`.startsWith(`${path}.`));
    assert.notEqual(nodes.length, 0, `${advice}: ${row}`);
    assert.ok(actor === undefined || nodes.some(({ invoke }) => invoke.some(({ src }) => src === actor)), `${advice}: ${row}`);
  }
});

test('the table of folders lists every chart', () => {
  const page = read('docs/internals/architecture.md');
  const advice = 'edit docs/internals/architecture.md';
  for (const { id } of machines) assert.match(page, new RegExp(`^\\| [^|]+ \\|[^|]* \`${id}\``, 'm'), `${advice}: ${id}`);
});
