import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { fromVersion1 } from '#inspector/format/version-1.ts';
import { openRecording, recordingOf } from '#inspector/recording.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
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
  test(`a recording of ${release} opens with every definition, event and fact`, async () => {
    const path = join(import.meta.dirname, `../../fixtures/recordings/${release}.recording.jsonl.gz`);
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
