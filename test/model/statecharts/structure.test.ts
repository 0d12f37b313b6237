/** Structural rules for every statechart, checked against its definition. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { describeStructure, nodesOf } from '#model-tests';
import { electionTimes } from '../../../src/domain/etcd/election-times.ts';
import { certificatesMachine } from '../../../src/machines/certificates.machine.ts';
import { clusterMachine } from '../../../src/machines/cluster.machine.ts';
import { containerMachine } from '../../../src/machines/container.machine.ts';
import { deploymentMachine } from '../../../src/machines/deployment.machine.ts';
import { evacuationMachine } from '../../../src/machines/evacuation.machine.ts';
import { gatewayMachine } from '../../../src/machines/gateway.machine.ts';
import { incidentsMachine } from '../../../src/machines/incidents.machine.ts';
import { jobsMachine } from '../../../src/machines/jobs.machine.ts';
import { leaderWatchMachine } from '../../../src/machines/leader-watch.machine.ts';
import { limits } from '../../../src/machines/limits.ts';
import { loadMachine } from '../../../src/machines/load.machine.ts';
import { membershipMachine } from '../../../src/machines/membership.machine.ts';
import { mesosSessionMachine } from '../../../src/machines/mesos-session.machine.ts';
import { nodeWatchMachine } from '../../../src/machines/node-watch.machine.ts';
import { notificationsMachine } from '../../../src/machines/notifications.machine.ts';
import { rolloutMachine } from '../../../src/machines/rollout.machine.ts';
import { rosterMachine } from '../../../src/machines/roster.machine.ts';
import { snapshotsMachine } from '../../../src/machines/snapshots.machine.ts';
import { storageMachine } from '../../../src/machines/storage.machine.ts';
import type { StateMeta } from '../../../src/machines/labels.ts';

const folder = join(import.meta.dirname, '../../../src/machines');
const machines: Readonly<Record<string, AnyStateMachine>> = {
  'certificates.machine.ts': certificatesMachine,
  'cluster.machine.ts': clusterMachine as unknown as AnyStateMachine,
  'container.machine.ts': containerMachine,
  'deployment.machine.ts': deploymentMachine,
  'evacuation.machine.ts': evacuationMachine,
  'gateway.machine.ts': gatewayMachine,
  'incidents.machine.ts': incidentsMachine,
  'jobs.machine.ts': jobsMachine,
  'leader-watch.machine.ts': leaderWatchMachine,
  'load.machine.ts': loadMachine,
  'membership.machine.ts': membershipMachine,
  'mesos-session.machine.ts': mesosSessionMachine,
  'node-watch.machine.ts': nodeWatchMachine,
  'notifications.machine.ts': notificationsMachine,
  'rollout.machine.ts': rolloutMachine,
  'roster.machine.ts': rosterMachine,
  'snapshots.machine.ts': snapshotsMachine,
  'storage.machine.ts': storageMachine,
};

/** Long-running actors, which last as long as their state and so need no deadline. */
const goesOn = [
  'subscription',
  'followReports',
  'watchCharge',
  'guardRoute',
  'load',
  'watchPressure',
  'certificates',
  'nodeWatch',
  'mesosSession',
  'leaderWatch',
  'membership',
  'gateway',
  'rollout',
  'roster',
  'jobs',
  'snapshots',
  'storage',
];
/** Actors that are exempt from having a deadline, each with the reason. */
const waitsForEver = {
  evacuation: 'each of its states has a deadline',
  awaitWork: 'it ends at the next due time, which may be a year away',
  takeCharge: 'the lease of the daemon in charge ends only when that daemon does',
};

/** The source of a statechart's file and of its parts, which are in the folder of the same name. */
function sourceOf(file: string): string {
  return [file, ...globSync(`${file.replace('.machine.ts', '')}/*.ts`, { cwd: folder })]
    .map((path) => readFileSync(join(folder, path), 'utf8'))
    .join('\n');
}

test('every statechart in src/machines is tested', () => {
  const files = readdirSync(folder).filter((file) => file.endsWith('.machine.ts'));
  assert.deepEqual(files.toSorted(), Object.keys(machines).toSorted());
});

for (const [file, machine] of Object.entries(machines)) {
  const source = sourceOf(file);

  const spawned = [...source.matchAll(/spawnChild\('(\w+)'/g)].map((match) => match[1] ?? '');
  // The delays of `raise` and `sendTo` are not part of the definition.
  const sendDelays = [...source.matchAll(/\bdelay: ([^,}]+?)\s*[,}]/g)].map((match) => match[1]?.replaceAll("'", '') ?? '');
  describeStructure(machine, { goesOn, waitsForEver, used: [...spawned, ...sendDelays] });

  test(`${machine.id}: every spawned actor is stopped`, () => {
    const spawns = source.match(/spawnChild\(/g)?.length ?? 0;
    assert.ok(spawns === 0 || /exit:[^\n]*stopChild\(/.test(source), 'a spawn without its stopChild');
  });

  test(`${machine.id}: every delay is named and set up, because XState fires an unknown one at once`, () => {
    const used = [...nodesOf(machine).flatMap(({ after }) => after.map(({ delay }) => String(delay))), ...sendDelays];
    for (const name of used) {
      const delay = machine.implementations.delays[name];
      assert.ok(typeof delay === 'function' || (delay !== undefined && delay > 0), `${name} is not a delay of the setup`);
    }
  });

  test(`${machine.id}: no action uses XState's private \`_parent\``, () => {
    assert.doesNotMatch(source, /\b_parent\b/);
  });

  test(`${machine.id}: every resting state has labels: its name, what it waits for, and advice for the operator`, () => {
    const isLabelled = (node: AnyStateNode | undefined): boolean =>
      node !== undefined && (typeof (node.meta as Partial<StateMeta> | undefined)?.name === 'string' || isLabelled(node.parent));
    const bare = nodesOf(machine)
      .filter((node) => node.type === 'atomic' && !(node.always ?? []).some(({ guard }) => guard === undefined))
      .filter((node) => !isLabelled(node))
      .map(({ id }) => id);
    assert.deepEqual(bare, [], 'states without labels');
    for (const node of nodesOf(machine)) {
      const { name, waitsFor, operator } = (node.meta ?? {}) as Partial<StateMeta>;
      if (name === undefined) continue;
      assert.match(name, /^\S.*\S$/, node.id);
      assert.equal(waitsFor === undefined, operator === undefined, `${node.id}: waitsFor and operator must be given together`);
      if (waitsFor === undefined) continue;
      assert.match(waitsFor, /^[a-z]/i, node.id);
      assert.match(String(operator), /^[A-Z].*\.$/, `${node.id}: the advice for the operator is not a sentence`);
    }
  });
}

test('every state within `paused` has the tag, by which the daemon refuses changes', () => {
  for (const { id, tags } of Object.values(clusterMachine.states['paused']?.states ?? assert.fail()))
    assert.ok(tags.includes('paused'), id);
});

test('every limit is a positive integer that a statechart uses', () => {
  const used = Object.keys(machines).map(sourceOf).join('\n');
  for (const [name, value] of Object.entries(limits)) {
    assert.ok(new RegExp(`\\blimits\\.${name}\\b|'${name}'`).test(used), `limits.${name} is unused`);
    assert.ok(Number.isInteger(value) && value > 0, name);
  }
});

test('related limits are consistent with each other', () => {
  assert.ok(limits.subscribeBackoffMs <= limits.subscribeBackoffMaxMs);
  assert.ok(limits.statusTimeoutMs <= limits.membershipCallMs);
  const { electionMs } = electionTimes({ heartbeatMs: 'auto', electionMs: 'auto', stallMs: 0 });
  assert.ok(limits.settledPollMs <= electionMs, 'a new leader is found before members could elect the next');
  assert.ok(limits.electingPollMs <= 100, 'a new leader is seen within 100 ms');
  assert.ok(2 * limits.loadSampleMs < limits.unresponsiveMs, 'an overload is measured before it can cause an eviction');
  assert.ok(limits.overloadHoldMs > limits.unresponsiveMs, 'after an overload, a container has the usual time to respond');
  assert.ok(limits.membershipWaitMs < limits.membershipCallMs);
});
