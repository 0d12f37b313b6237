/** One fault is one row: what was done, what came of it and when, and what it cost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveWorld } from '../../../../src/cli/demo/live-world.ts';
import { find } from '#inspector/web/model/find.ts';
import { incidentsOf } from '../../../../src/inspector/web/incidents.ts';
import { sayActorAt, sayNamed } from '../../../../src/inspector/web/names.ts';
import { sayTime } from '#inspector/web/model/say.ts';
import { Store } from '#inspector/web/model/store.ts';

test('a killed leader is one incident: fault, loss, election, exposure, whole, with the silence outside', async () => {
  const world = new LiveWorld({ name: 'demo', seed: 3, size: 3, speed: 0 });
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  world.feed.read(
    (event) => store.add(event),
    (definition) => store.definitions.set(definition.id, definition),
  );
  try {
    world.begin();
    await world.pass(60_000);
    assert.deepEqual(incidentsOf(store), [], 'forming is no incident');
    world.strike('kill-leader');
    await world.pass(60_000);
    const incidents = incidentsOf(store);
    assert.equal(incidents.length, 1);
    const { steps, startMs, endMs, silentMs, cause, seq, failures, lag } = incidents[0] ?? assert.fail();
    // The election does not wait for Mesos to report the loss.
    assert.match(steps.map(({ what }) => what).join(), /^fault,(lost,elected|elected,lost),exposed,whole$/);
    assert.ok(silentMs > 0 && silentMs < (endMs ?? 0) - startMs, `${silentMs} ms of silence`);
    assert.ok(failures > 0 && lag >= 0, `${failures} failures, ${lag} entries behind`);
    const fault = store.entries.at(store.positionOf(seq));
    assert.ok(fault?.type === '@inspector.decision' && fault.sentence.endsWith(cause));

    // It led, and was called so; its successor has another name now.
    const slot = /-s(\d+)-/.exec(cause)?.[1] ?? '';
    assert.equal(sayNamed(store, fault), `fault: SIGKILL to the leader demo-0 (s${slot}-i1)`);
    assert.equal(sayActorAt(store, `container-${slot}`, store.positionOf(seq)), `demo-0 (s${slot}-i1)`);
    assert.match(sayActorAt(store, `container-${slot}`, store.last), /^demo-[12] \(s\d-i2\)$/);
    assert.equal(sayActorAt(store, 'gateway', store.last), 'gateway');

    const kinds = (text: string): string[] => [...new Set(find(store, text).map(({ kind }) => kind))];
    assert.deepEqual(kinds('gateway').slice(0, 2), ['Actor', 'State']);
    assert.deepEqual(kinds('sigkill leader'), ['Log']);
    assert.deepEqual(kinds('leader.settled'), ['Event']);
    assert.equal(find(store, sayTime(startMs).slice(0, 8))[0]?.kind, 'Time');
    assert.deepEqual(find(store, 'no such thing'), []);
  } finally {
    world.end();
  }
});
