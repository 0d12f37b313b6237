/** The limits and the stored format of incidents. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { IncidentArchive } from '../../../src/daemon/incidents/archive.ts';
import { Capture } from '../../../src/daemon/incidents/capture.ts';
import { replayOf } from '../../../src/daemon/incidents/replay.ts';
import { incidentLimits, type Incident } from '../../../src/domain/monitoring/incidents.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { MemoryIncidents } from '../../support/memory-incidents.ts';
import { makeFeed, manualClock } from '../inspector/parts.ts';

const entry = (id: number, outcome: Incident['outcome'] = 'recovered'): Incident => ({
  id,
  startMs: 0,
  endMs: 1,
  outcome,
  cause: 'a cause',
  causeCode: null,
  hostnames: {},
  downtimeMs: 0,
  hasGap: false,
  recordingBytes: 1,
});
const archiveOn = (store: MemoryIncidents, now = (): number => 0): IncidentArchive => new IncidentArchive(store, now, assert.ifError);
const recordedIds = (store: MemoryIncidents): readonly unknown[] => [...store.records.keys()].filter((key) => typeof key === 'number');
const largest = Buffer.alloc(incidentLimits.recordingBytes);

test('the oldest incidents lose their entries beyond the count, and their recordings beyond the size', async () => {
  const store = new MemoryIncidents();
  for (let id = 1; id <= 55; id += 1) await archiveOn(store).save(entry(id), Buffer.from('small'));
  assert.deepEqual(
    recordedIds(store),
    Array.from({ length: 50 }, (_, index) => index + 6),
  );
  for (let id = 56; id <= 65; id += 1) await archiveOn(store).save(entry(id), largest);
  const incidents = await archiveOn(store).list();
  assert.deepEqual([incidents.length, incidents[0]?.id, incidents[0]?.recordingBytes], [50, 16, 0]);
  assert.deepEqual(recordedIds(store), [58, 59, 60, 61, 62, 63, 64, 65]);
});

test('a flapping cluster writes a bounded amount each hour, and its incidents are still listed', async () => {
  const store = new MemoryIncidents();
  let nowMs = 0;
  const archive = archiveOn(store, () => nowMs);
  for (let id = 1; id <= 100; id += 1)
    for (const outcome of ['ongoing', 'recovered'] as const) await archive.save(entry(id, outcome), largest);
  assert.ok(store.writtenBytes < incidentLimits.writtenBytesPerHour + 2 * largest.length, String(store.writtenBytes));
  assert.partialDeepStrictEqual((await archive.list()).at(-1), { id: 100, outcome: 'recovered', recordingBytes: 0 });
  nowMs += 3_600_000;
  await archive.save(entry(101), largest);
  assert.ok(store.records.has(101));
});

test('a recording that outgrows its limit keeps its beginning and its end, and marks what is left out', async () => {
  const feed = makeFeed(manualClock());
  const capture = new Capture(feed);
  for (let round = 0; round < 30; round += 1) {
    const fromSeq = feed.state.seq;
    feed.append({ type: '@inspector.decision', sentence: `round ${round}` });
    feed.append({ type: '@inspector.facts', changes: [[[], { noise: randomBytes(40_000).toString('base64') }]] });
    await capture.extend(fromSeq, feed.state.seq);
    assert.ok((capture.bytes?.length ?? Infinity) <= incidentLimits.recordingBytes);
  }
  const replay = (await replayOf(entry(1), capture.bytes ?? assert.fail())) ?? assert.fail();
  assert.match([...(replay.textsAfter(replay.oldestSeq()) ?? [])].join(), /"round 0".*"recording\.omitted".*"round 29"/);
  assert.ok(replay.state.facts?.['noise'] === feed.state.facts?.['noise']);
});

test('a list of a newer format is left unchanged', async () => {
  const store = new MemoryIncidents();
  store.records.set('index', gzipSync('{"format":2}'));
  await assert.rejects(archiveOn(store).save(entry(1), largest), { code: 'REGENT_UNKNOWN_FORMAT' });
  assert.equal(store.writtenBytes, 0);
});

test('an incident of format 1 opens', async () => {
  const store = new MemoryIncidents();
  for (const record of ['index', 1] as const)
    store.records.set(record, readFileSync(join(import.meta.dirname, `../../fixtures/incidents-1/${record}.bin`)));
  const archive = archiveOn(store);
  const [incident = assert.fail()] = await archive.list();
  assert.partialDeepStrictEqual(incident, { id: 1, outcome: 'recovered', hasGap: true });
  const feed = (await replayOf(incident, (await archive.recording(incident)) ?? assert.fail())) ?? assert.fail();
  const [before, after] = [feed.oldestSeq(), feed.state.seq].map((seq) => clusterIn(feed.frameAt(seq) ?? assert.fail()));
  assert.deepEqual([before?.whole, after?.whole], [true, true]);
  assert.match(after?.state ?? '', /managing\.membership\.complete/);
  assert.deepEqual([after?.tags.includes('subscribed'), after?.masters.state], [true, 'connected.subscribed.receivingHeartbeats']);
  assert.partialDeepStrictEqual(after?.failover, { from: { taskId: before?.leader?.taskId }, downtimeMs: incident.downtimeMs });
});
