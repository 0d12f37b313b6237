import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RecordingLine } from '#inspector/feed-format.ts';
import { nodesOf } from '#model-tests';
import { withTags } from '../../../src/domain/monitoring/tags.ts';
import { createNameConverter, currentPath } from '../../../src/inspector/former-names.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../../src/machines/containers/container.machine.ts';

const record = readFileSync(join(import.meta.dirname, '../../fixtures/interfaces/last-release.txt'), 'utf8');

for (const [chart, machine] of [
  ['cluster', clusterMachine],
  ['container', containerMachine],
] as const)
  test(`each state that 0.8.0 reports for the ${chart} converts to a state of the chart, and gets the tags of that state`, () => {
    const nodes = nodesOf(machine).map(({ path, tags }) => ({ path: path.join('.'), tags }));
    const states = [...record.matchAll(new RegExp(`^state ${chart} (.+)$`, 'gm'))].map(([, state = '']) => ({ state }));
    const leaves = states.filter(({ state }) => !states.some((other) => other.state.startsWith(`${state}.`)));
    const tagged = leaves.map((leaf) => withTags(chart, leaf) as typeof leaf & { tags: string[] });
    const inferable = new Set(tagged.flatMap(({ tags }) => tags));
    assert.ok(inferable.size > 1);
    for (const { state, tags } of tagged) {
      const path = currentPath(chart, state);
      const active = nodes.filter((node) => `${path}.`.startsWith(`${node.path}.`));
      assert.equal(active.at(-1)?.path, path);
      assert.deepEqual(new Set(tags), new Set(active.flatMap((node) => node.tags)).intersection(inferable), state);
    }
  });

test('current facts and the statecharts of other programs are not converted', () => {
  const root = { id: 'cluster', key: 'cluster', states: [{ id: 'cluster.serving', key: 'serving', states: [] }] };
  const lines = [
    { type: 'definition', definition: { id: 'd', machineId: 'cluster', root } },
    {
      type: 'frame',
      facts: { state: 'serving' },
      actors: [{ sessionId: 'a', name: 'gateway', definitionId: 'd', snapshot: { value: 'serving' } }],
    },
    { type: '@inspector.facts', changes: [[[], { state: 'paused.resuming', tags: [], exposure: {}, masters: {} }]] },
  ] as unknown as RecordingLine[];
  assert.deepEqual(lines.map(createNameConverter()), lines);
});
