// @tags ci
/** The daemons record incidents, and a later daemon replays them as the page reads them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Feed } from '#inspector/feed.ts';
import type { FeedEvent } from '#inspector/feed-format.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { Store } from '#inspector/web/model/store.ts';
import { incidentLimits, incidentOf, type Outage } from '../../../src/domain/monitoring/incidents.ts';
import { fencingDelayMs } from '../../../src/domain/jupyter/serving-lease.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { clusterAt } from '../../../src/inspector/web/cluster-at.ts';
import { IncidentArchive } from '../../../src/daemon/incidents/archive.ts';
import { entryOf, restOf, type Entry } from '../../../src/daemon/incidents/entry.ts';
import type { Trace } from '../../../src/inspector/incidents/trace.ts';
import { deriveIncident } from '../../../src/inspector/incidents/derive.ts';
import { frameOf } from '#inspector/feed-state.ts';
import { gapsOf, incidentsOf } from '../../../src/inspector/web/incidents.ts';
import { lanesOf } from '../../../src/inspector/web/lanes.ts';
import { isFullRun } from '../../support/extent.ts';
import { assertPhasesAddUp } from '../../support/phases.ts';
import { slow } from '../../support/tags.ts';
import { RecordedSite } from './recorded-site.ts';

/** Loads a feed as the page does, and checks that it is in order. */
function storeOf(feed: Feed): Store {
  const store = new Store(new Map([...feed.definitions()].map((each) => [each.id, each])), 100_000);
  store.frame(feed.frameAt(feed.oldestSeq()) ?? assert.fail(), 0);
  for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) {
    const event = JSON.parse(text) as FeedEvent;
    assert.ok(event.seq > store.seq && event.atMs >= store.atMs, text);
    store.add(event);
  }
  return store;
}

const replay = async (site: RecordedSite, id: number): Promise<Store> =>
  storeOf((await site.daemon.library.open(String(id))) ?? assert.fail(`no recording ${id}`));
const codesIn = (store: Store): readonly unknown[] => storyOf(store).map(({ line }) => 'code' in line && line.code);
const runningRoots = (store: Store): number => store.roots.filter((id) => store.tracks.get(id)?.gone === null).length;

test('a failover and a lost follower are replayed after a restart of the cluster, and a quiet cluster writes nothing', async () => {
  await using site = await RecordedSite.start(1);
  assert.deepEqual(await site.daemon.library.list(), [], 'the first start is no incident');
  const { writtenBytes } = site.store;
  await site.pass(20_000);
  assert.equal(site.store.writtenBytes, writtenBytes);
  const [leader, killedMs] = [site.leader, site.now()];
  for (const fault of ['kill-leader', 'kill-follower']) {
    site.strike(fault);
    await site.settle();
  }
  const [failover = assert.fail()] = site.failovers;

  await using restarted = await RecordedSite.start(2, site.store, site.now());
  const incidents = await restarted.daemon.library.list();
  assert.partialDeepStrictEqual(incidents, [
    { id: 1, outcome: 'recovered', hasGap: false, downtimeMs: failover.downtimeMs, cause: failover.cause },
    { id: 2, outcome: 'recovered', hasGap: false, downtimeMs: 0, causeCode: 'container.lost' },
  ]);
  assert.deepEqual([incidents.length, incidentOf(failover, incidents)?.id], [2, 1]);
  const store = await replay(restarted, 1);
  assert.ok((store.entries.at(0)?.atMs ?? Infinity) < killedMs - 5_000, 'it starts before its cause');
  assert.equal(clusterAt(store, 0)?.leader?.taskId, leader);
  assert.equal(clusterAt(store, store.last)?.whole, true);
  assert.partialDeepStrictEqual(incidentsOf(store), [{ downtimeMs: failover.downtimeMs, failovers: [failover] }]);
  assert.deepEqual([gapsOf(store), site.errors, restarted.errors], [[], [], []]);
});

test('overlapping faults are stored as the replay shows them, and only the fault of the leader causes downtime', async () => {
  for (const first of ['kill-follower', 'rollout', 'kill-daemon', 'kill-leader']) {
    await using site = await RecordedSite.start(1, undefined, undefined, 5);
    const hosts = first === 'kill-leader' ? [site.leader] : [];
    site.strike(first);
    await site.pass({ rollout: 500, 'kill-leader': 1_000 }[first] ?? 0);
    hosts.push(site.leader);
    site.strike('kill-leader');
    await site.pass(10_000);
    await site.settle();
    const [{ faults = [], outages = [] } = assert.fail()] = await site.daemon.library.list();
    const all = JSON.stringify({ first, faults, outages });
    const expected = { 'kill-follower': /is lost/, rollout: /replaced by a rollout/, 'kill-daemon': /daemon stopped unexpectedly/ }[first];
    assert.ok(
      faults.length >= 2 && faults.some(({ sentence }) => expected?.test(sentence) !== false && !sentence.includes(hosts.at(-1) ?? '')),
      all,
    );
    const losses = hosts.map((host) => ({ cause: { code: 'container.lost', hostnames: { [host]: 'sim-0' } } }));
    assert.partialDeepStrictEqual(outages.slice(0, hosts.length), losses, all);
    assert.equal((outages[0]?.daemonWaitMs ?? 0) > 0, first === 'kill-daemon', all);
    const shown = incidentsOf(await replay(site, 1)).flatMap((incident) => incident.outages);
    const essence = ({ downtimeMs, cause: { sentence, hostnames, agents } }: Outage) => ({ downtimeMs, sentence, hostnames, agents });
    assert.deepEqual(shown.map(essence), outages.map(essence));
  }
});

test('a failed job or backup, or a refused login, is not the cause of an incident', async () => {
  await using site = await RecordedSite.start(1);
  const state = { seq: 0, atMs: 0, facts: clusterIn(frameOf(site.daemon.inspector.feed.state)) ?? assert.fail() };
  const causeAfter = (code: string) =>
    deriveIncident([state, { ...state, line: { code, severity: 'warning', sentence: code } }, state], 1).faults[0]?.code;
  const codes = ['job.failed', 'backup.failed', 'login.refused', 'store.write_failed'];
  assert.deepEqual(codes.map(causeAfter), [null, null, null, 'store.write_failed']);
});

test('an incident with thousands of outages keeps a short trace, and its whole downtime', async () => {
  await using site = await RecordedSite.start(1);
  const healthy = clusterIn(frameOf(site.daemon.inspector.feed.state)) ?? assert.fail();
  const stateAt = (seq: number) => {
    const gateways = [{ address: 'gateway:8888', answers: seq % 2 === 0, why: 'refused' }];
    return { seq, atMs: seq * 1_000, facts: { ...healthy, whole: false, gateways } };
  };
  let trace: Trace = [{ seq: 0, atMs: 0, facts: healthy }];
  let earlier: Entry | undefined;
  let entry: Entry | undefined;
  for (let seq = 1; seq <= 4_000; seq += 1) {
    trace = [...trace, stateAt(seq)];
    if (seq % 125 !== 0) continue;
    const nowMs = seq * 1_000 + 500;
    const derived = deriveIncident(trace, nowMs);
    entry = entryOf(derived, earlier, nowMs);
    const rest = restOf(trace, derived);
    if (rest !== null) [trace, earlier] = [rest, entry];
    assert.ok(trace.length <= 1_250);
  }
  assert.partialDeepStrictEqual(entry, { startMs: 1_000, outcome: 'ongoing', downtimeMs: 2_000_000 });
});

test('the phases show what each kind of failover waited for, and add up to its downtime', async () => {
  let electionMs = 0;
  for (let seed = 1; seed <= (isFullRun ? 10 : 1); seed += 1) {
    await using site = await RecordedSite.start(seed);
    const killedMs = site.now();
    for (const fault of ['kill-leader', 'kill-jupyter', 'move-leader']) {
      site.strike(fault);
      await site.settle();
    }
    site.partition(site.leader);
    await site.pass(10_000);
    const [killed, restart, , partition] = site.failovers.map((failover) => {
      assertPhasesAddUp(failover);
      return { ...failover, ...(failover.phases ?? assert.fail()) };
    });
    const all = JSON.stringify(site.failovers);
    assert.ok(killed && killed.jupyterMs > 0 && killed.routeMs > 0 && killed.fencingMs < fencingDelayMs, all);
    assert.ok(restart?.kind === 'restart' && restart.electionMs <= 2 && restart.jupyterMs > restart.downtimeMs / 2, all);
    assert.ok(partition && partition.fencingMs >= fencingDelayMs - 100, all);
    assert.ok((killed.detectionMs ?? -1) >= killed.atMs - killedMs, 'the detection time is an upper bound');
    electionMs += killed.electionMs;
  }
  // In some runs, the daemon first learns of the outage from the new leader.
  assert.ok(electionMs > 0);
});

test("after a power cut of the active daemon's host, the replay has the state before it, the gap and the failover", async () => {
  await using site = await RecordedSite.start(3);
  await site.pass(10_000);
  const [leader, cutMs] = [site.leader, site.now()];
  const boot = site.cutPower();
  await site.pass(30_000);
  boot();
  await site.settle();

  const [failover = assert.fail()] = site.failovers;
  assertPhasesAddUp(failover);
  const incident = incidentOf(failover, await site.daemon.library.list());
  assert.partialDeepStrictEqual(incident, { id: 1, hasGap: true, outcome: 'recovered' });
  const store = await replay(site, 1);
  assert.partialDeepStrictEqual(clusterAt(store, 0), { whole: true, leader: { taskId: leader } });
  const [gap = assert.fail('no gap')] = gapsOf(store);
  assert.ok(Math.abs(gap.startMs - cutMs) < 1_000 && gap.endMs > gap.startMs + 1_000, JSON.stringify([gap, cutMs]));
  assert.partialDeepStrictEqual(clusterAt(store, store.positionAt(gap.startMs + 1)), { daemons: [{ leads: false }] });
  assert.partialDeepStrictEqual(incidentsOf(store)[0], { startMs: gap.startMs, failovers: [{ phases: failover.phases }] });
  assert.deepEqual([runningRoots(store), clusterAt(store, store.last)?.whole, site.errors], [1, true, []]);
  for (const { name, spans } of lanesOf(store).filter((lane) => lane.name !== 'Incidents')) {
    const during = spans.filter(({ startMs, endMs }) => startMs < gap.endMs && (endMs ?? Infinity) > gap.startMs);
    assert.deepEqual(new Set(during.map(({ tone }) => tone)), new Set(['idle']), `the lane ${name} claims no state during the gap`);
  }
  for (const { sessionId } of Object.values(clusterAt(store, store.last)?.containers ?? {}))
    assert.match(store.tracks.get(sessionId ?? '')?.name ?? '', /^container-\d$/);
});

test('the replay still marks a lost host as unreachable after its container has been replaced', async () => {
  await using site = await RecordedSite.start(4);
  const { agentId } = site.world.containers.all.get(site.leader) ?? assert.fail();
  site.partition(site.leader);
  for (let steps = 0; steps < 100 && site.world.eventsOf('container.lost').length === 0; steps += 1) await site.pass(1_000);
  await site.pass(5_000);
  const store = await replay(site, 1);
  const { agents } = clusterAt(store, store.last) ?? assert.fail();
  const unreachable = Object.keys(agents).filter((id) => agents[id]?.isUnreachable);
  assert.deepEqual(unreachable, [agentId]);
});

test('a daemon that dies in an incident leaves what it had written, and the next one continues it', async () => {
  await using site = await RecordedSite.start(4);
  for (const { library } of site.standbys) assert.deepEqual(await library.list(), [], 'a standby must not keep this list');
  const elections = site.world.eventsOf('leader.elected').length;
  site.partition(site.leader);
  while (site.world.eventsOf('leader.elected').length === elections) await site.pass(250);
  // The recorder first saves two seconds after the election, while the old Jupyter is still being fenced.
  await site.pass(2_500);
  site.strike('kill-daemon');
  await site.pass(20_000);

  assert.partialDeepStrictEqual(await site.daemon.library.list(), [{ id: 1, hasGap: true }]);
  const store = await replay(site, 1);
  const codes = codesIn(store);
  const gap = codes.indexOf('recording.takeover');
  assert.ok(codes.slice(0, gap).includes('leader.elected') && codes.slice(gap).includes('route.opened'), codes.join());
  assert.equal(runningRoots(store), 1);
});

test('after a takeover between the swap of hostnames and the loss, the dead leader is still NAME-0', async () => {
  await using site = await RecordedSite.start(4);
  const { leader } = site;
  site.partition(leader);
  while (site.failovers.length === 0) await site.pass(250);
  site.strike('kill-daemon');
  assert.deepEqual([site.world.eventsOf('names.swapped').length, site.world.eventsOf('container.lost')], [1, []]);
  for (let steps = 0; steps < 100 && site.world.eventsOf('container.lost').length === 0; steps += 1) await site.pass(1_000);

  const lines = storyOf(await replay(site, 1)).flatMap(({ line }) => (line.type === '@inspector.decision' ? line : []));
  const later = lines
    .slice(lines.findIndex(({ code }) => code === 'recording.takeover'))
    .filter(({ sentence }) => sentence.includes(leader));
  assert.ok(later.some(({ code }) => code === 'container.lost'));
  for (const { sentence, displayNames } of later) assert.equal(displayNames?.[leader], 'sim-0', sentence);
});

test('a former leader that had taken its new hostname keeps it, if it dies together with the daemon', async () => {
  await using site = await RecordedSite.start(4);
  const { leader } = site;
  site.strike('move-leader');
  await site.settle();
  const hostnameNow = (): unknown => clusterIn(site.daemon.inspector.feed.state)?.displayNames?.[leader];
  const hostname = hostnameNow();
  assert.match(String(hostname), /^sim-[12]$/);
  site.partition(leader);
  site.strike('kill-daemon');
  await site.pass(10_000);
  assert.equal(hostnameNow(), hostname);
});

test('a takeover from a daemon that stored nothing is an incident too', async () => {
  await using site = await RecordedSite.start(5);
  site.store.records.clear();
  site.strike('kill-daemon');
  await site.pass(10_000);
  await site.settle();
  assert.partialDeepStrictEqual(await site.daemon.library.list(), [{ id: 1, hasGap: true, outcome: 'recovered', downtimeMs: 0 }]);
  assert.match(incidentsOf(await replay(site, 1))[0]?.faults[0]?.sentence ?? '', /the active daemon stopped/);
});

test('the cause of a takeover says whether the previous daemon was asked to stop', async () => {
  await using site = await RecordedSite.start(5);
  for (const isRequested of [false, true, false]) {
    if (isRequested) await site.daemon.recorder.stop(true);
    site.strike('kill-daemon');
    await site.pass(20_000);
    await site.settle();
  }
  assert.deepEqual(
    (await site.daemon.library.list()).map(({ cause }) => cause.replace('the active daemon stopped ', '')),
    ['unexpectedly', 'for a planned restart', 'unexpectedly'],
  );
  for (const { id, cause } of await site.daemon.library.list())
    assert.equal(incidentsOf(await replay(site, id))[0]?.faults[0]?.sentence, cause, 'the replay says the same');
});

test('if no probe shows when the daemon stopped, the gap reaches back to its last stored state', async () => {
  await using site = await RecordedSite.start(5);
  const storedMs = site.now();
  // The virtual clock stops at the last event, which may come before the end of a step.
  while (site.now() < storedMs + 10_000) await site.pass(1_000);
  site.strike('kill-daemon');
  await site.pass(5_000);
  await site.settle();
  const store = await replay(site, 1);
  const [gap = assert.fail('no gap')] = gapsOf(store);
  assert.ok(gap.startMs <= storedMs && gap.endMs >= storedMs + 10_000, JSON.stringify(gap));
  assert.match(gap.sentence, /unknown time/);
  assert.ok((incidentsOf(store)[0]?.startMs ?? 0) >= storedMs + 10_000);
});

test('incidents wait in memory while the store is down, and one that `down` cuts short is marked', async () => {
  await using site = await RecordedSite.start(6);
  site.store.isDown = true;
  site.strike('kill-leader');
  await site.settle();
  assert.deepEqual([site.failovers.length, site.errors.length], [1, 1]);
  site.store.isDown = false;
  await site.pass(6_000);
  assert.ok(site.store.records.has(1));
  site.strike('kill-leader');
  await site.pass(500);
  await site.daemon.recorder.stop();

  await using restarted = await RecordedSite.start(7, site.store, site.now());
  assert.deepEqual(
    (await restarted.daemon.library.list()).map(({ outcome }) => outcome),
    ['recovered', 'stopped'],
  );
  assert.ok(codesIn(await replay(restarted, 1)).includes('route.opened'));
  assert.ok(codesIn(await replay(restarted, 2)).includes('leader.died'));
});

test('an incident that ends during a slow write is stored to its end, and is never marked as stopped', async (t) => {
  await using site = await RecordedSite.start(4);
  const heal = site.partition(site.leader);
  await site.pass(3_500);
  const started = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const write = site.store.writeIncidentRecords.bind(site.store);
  t.mock.method(site.store, 'writeIncidentRecords', async (records) => {
    started.resolve();
    await released.promise;
    return write(records);
  });
  const saves = t.mock.method(IncidentArchive.prototype, 'save');
  await site.world.run(10_000);
  await started.promise;
  heal();
  await site.world.run(40_000);
  released.resolve();

  const store = await replay(site, 1);
  assert.equal(clusterAt(store, store.last)?.whole, true);
  assert.deepEqual(
    saves.mock.calls.map((call) => call.arguments[0].outcome),
    ['ongoing', 'recovered'],
  );
});

test('a long incident keeps its beginning and its end, within the size limit', slow, async () => {
  await using site = await RecordedSite.start(8);
  const heals = site.world.containers.living.slice(0, 2).map(({ taskId }) => site.partition(taskId));
  await site.pass(600_000);
  for (const heal of heals) heal();
  await site.settle();
  const [incident = assert.fail()] = await site.daemon.library.list();
  assert.ok(incident.recordingBytes > 0 && incident.recordingBytes <= incidentLimits.recordingBytes);
  assert.ok(site.store.writtenBytes <= incidentLimits.writtenBytesPerHour);
  const store = await replay(site, incident.id);
  assert.deepEqual([clusterAt(store, 0)?.whole, clusterAt(store, store.last)?.whole], [true, true]);
  assert.ok(codesIn(store).includes('quorum.lost') && gapsOf(store).length > 0);
});
