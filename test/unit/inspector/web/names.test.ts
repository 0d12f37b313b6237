/** Container labels in the page, also in recordings of earlier releases. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { FeedEvent } from '#inspector/feed-format.ts';
import { openRecording } from '#inspector/recording.ts';
import { createNameConverter } from '../../../../src/inspector/former-names.ts';
import { Store } from '#inspector/web/model/store.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { withContainerLabels } from '../../../../src/domain/containers/container-labels.ts';
import { nameChanges } from '../../../../src/domain/containers/name-changes.ts';
import { causeInCluster } from '../../../../src/inspector/web/causes.ts';
import { lanesOf } from '../../../../src/inspector/web/lanes.ts';
import { sayNamed } from '../../../../src/inspector/web/names.ts';
import { initialContext } from '../../../../src/machines/containers/container.context.ts';

test('task ids become labels, and UUIDs are shortened', () => {
  const text = 'my-lab-s0-g104-i12 replaces my-lab-s0-g9-i1 in 7c9e6679-7425-40de-944b-e07fc1f90ae7-0000';
  assert.equal(withContainerLabels(text, { 'my-lab-s0-g9-i1': 'my-lab-2' }), 's0-i12 replaces my-lab-2 (s0-i1) in 7c9e6679-0000');
});

test('a container that died while no daemon ran does not share its label with its replacement', () => {
  const input = { clusterName: 'c', slot: 0, adopt: null, generation: '7', keepsJupyter: false };
  assert.equal(initialContext({ ...input, replaces: 'c-s0-g1-i1' }).taskId, 'c-s0-g7-i2');
  assert.equal(initialContext({ ...input, replaces: null }).taskId, 'c-s0-g7-i1');
});

test('a swap of hostnames is one event, and every other new hostname has its own', () => {
  const changes = (before: (string | null)[], after: (string | null)[]) => nameChanges('c', before, after).map(({ fields }) => fields);
  const swap = { taskId: 'z', hostname: 'c-0', vacated: 'c-2', previous: 'x' };
  assert.deepEqual(changes(['x', 'y', 'z'], ['x', 'y', 'z']), []);
  assert.deepEqual(changes(['x', 'y', 'z'], ['z', 'y', 'x']), [swap]);
  assert.deepEqual(changes(['x', 'y', 'z'], ['z', 'y', 'new']), [swap, { taskId: 'new', hostname: 'c-2' }]);
  assert.deepEqual(changes([null, null], ['x', null]), [{ taskId: 'x', hostname: 'c-0' }]);
  assert.deepEqual(changes(['x', 'gone', 'z'], ['x', 'z']), [{ taskId: 'z', hostname: 'c-1' }]);
});

for (const release of ['8e28db5', 'ebfde5d', '27ab5502', '48c385b3', '1656fd76', 'a038f423', '4c919674', '4ac42b21'])
  test(`in a recording of ${release}, the killed leader keeps its name, and its successor takes it`, async () => {
    const feed = await openRecording(
      join(import.meta.dirname, `../../../fixtures/recordings/${release}.recording.jsonl.gz`),
      undefined,
      0,
      createNameConverter(),
    );
    const store = new Store(new Map([...feed.definitions()].map((definition) => [definition.id, definition])));
    store.frame(feed.frameAt(feed.oldestSeq()) ?? assert.fail(), 0);
    for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) store.add(JSON.parse(text) as FeedEvent);
    const lines = storyOf(store).flatMap(({ line, position }) => (line.type === '@inspector.decision' && position >= 0 ? [line] : []));
    const log = lines.map((line) => `${sayNamed(store, line)} <= ${causeInCluster(store, line)?.text ?? ''}`).join('\n');
    assert.match(log, /^demo-0 \(s0-i1\) is lost.* <= fault: SIGKILL to the leader demo-0 \(s0-i1\)$/m);
    assert.match(log, /^demo-[12] \((s\d-i1)\) leads[^]*Jupyter.* demo-0 \(\1\)/m);
    assert.doesNotMatch(log, /demo-[12] \(s0-i1\)/);
    assert.doesNotMatch(`${log}${JSON.stringify(lanesOf(store))}`, /unnamed|undefined|is done|-g1-/);
  });
