import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { fromVersion1 } from '#inspector/format/version-1.ts';
import { statesIn } from '#inspector/chart/tree.ts';
import type { FeedEvent } from '#inspector/feed-format.ts';
import { openRecording, recordingOf } from '#inspector/recording.ts';
import { activeStates } from '#inspector/web/model/waiting.ts';
import { activePaths, leafPaths } from '#inspector/web/model/values.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { createNameConverter } from '../../../src/inspector/former-names.ts';
import { isHealthy } from '../../../src/inspector/health.ts';
import { outlineOf } from '../../../src/inspector/web/outlines.ts';
import { watchedIn } from '../../support/shown-recording.ts';

type Line = Readonly<Record<string, unknown>>;

const linesOf = (file: Buffer): readonly Line[] =>
  String(gunzipSync(file))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
const payloads = (lines: readonly Line[]): readonly Line[] =>
  lines.filter(({ type }) => type !== 'recording' && type !== 'frame').map(({ type: _type, isFault: _isFault, ...payload }) => payload);

for (const [release, format] of [
  ['8e28db5', 1],
  ['ebfde5d', 2],
  ['27ab5502', 2],
  ['48c385b3', 2],
  ['1656fd76', 2],
  ['a038f423', 2],
  ['4c919674', 2],
  ['4ac42b21', 2],
] as const) {
  const path = join(import.meta.dirname, `../../fixtures/recordings/${release}.recording.jsonl.gz`);

  test(`a recording of ${release} opens with every definition, event and fact`, async () => {
    const written = linesOf(readFileSync(path));
    assert.equal(written[0]?.['format'], format);
    const feed = await openRecording(path);
    const exported = linesOf(recordingOf(feed));
    assert.deepEqual(payloads(exported), payloads(written));
    assert.doesNotMatch(JSON.stringify(exported), /@regent\.|"kind":"regent"/);
    assert.equal(exported.filter(({ isFault }) => isFault === true).length, 1);

    const [before, after] = [feed.oldestSeq(), feed.state.seq].map((seq) => clusterIn(feed.frameAt(seq) ?? assert.fail('no frame')));
    assert.deepEqual([before?.whole, after?.whole, before?.leader?.taskId], [true, true, 'demo-s0-g1-i1']);
    assert.match(after?.leader?.taskId ?? '', /^demo-s[12]-/);
  });

  test(`a recording of ${release} shows today's state and actor names`, async () => {
    const feed = await openRecording(path, undefined, 0, createNameConverter());
    const definitions = new Map([...feed.definitions()].map((definition) => [definition.id, definition]));
    const ids = new Set(definitions.values().flatMap(({ root }) => statesIn(root).map(({ id }) => id)));
    for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) {
      const event = JSON.parse(text) as FeedEvent;
      assert.doesNotMatch(text, /"(?:cluster\.)?serving\.|container\.wanted|subscribed\.hearing/);
      if (event.type === '@xstate.snapshot')
        for (const id of event.taken?.flatMap(({ source, targets }) => [source, ...targets]) ?? []) assert.ok(ids.has(id), id);
    }
    for (const seq of [feed.oldestSeq(), feed.state.seq]) {
      const frame = feed.frameAt(seq) ?? assert.fail('no frame');
      const facts = clusterIn(frame) ?? assert.fail('no facts');
      assert.match(facts.state, /managing\.placement\.allPlaced; .*managing\.membership\.complete/);
      assert.ok(isHealthy(facts) && facts.tags.includes('membershipComplete'));
      assert.ok(Object.values(facts.containers).every(({ tags }) => tags.includes('member')));
      assert.ok(frame.actors.some(({ name }) => name === 'failover'));
      for (const { definitionId = '', snapshot } of frame.actors) {
        const definition = definitions.get(definitionId);
        if (definition?.machineId !== 'cluster' && definition?.machineId !== 'container') continue;
        assert.ok(outlineOf(definition));
        assert.equal(activeStates(definition, snapshot.value).length, activePaths(snapshot.value).length + 1);
        if (definition.machineId === 'cluster') assert.equal(leafPaths(snapshot.value).join('; '), facts.state);
      }
    }
    assert.deepEqual(watchedIn(feed).rows.slice(1), [
      'New leader: Follower, Leader, Hosting Jupyter',
      'New container: Offered, Launching, Joining etcd, Follower',
      'Failover: Serving, Closing route, Fencing old Jupyter, Starting Jupyter, Opening route, Serving again',
    ]);
  });
}

test("format 1 lines about programs are converted, and a program's own events are not", () => {
  const event = { type: '@regent.cluster', kind: 'regent', cluster: 1 };
  assert.deepEqual(fromVersion1({ type: '@regent.control', event }), { type: '@inspector.control', event });
  assert.deepEqual(fromVersion1({ type: '@regent.left', programId: 'p1' }), { type: '@inspector.left', programId: 'p1' });
  for (const [kind, converted] of [
    ['regent', 'native'],
    ['xstate4', 'xstate4'],
  ])
    assert.deepEqual(fromVersion1({ type: '@regent.program', program: { kind } }), {
      type: '@inspector.program',
      program: { kind: converted },
    });
});
