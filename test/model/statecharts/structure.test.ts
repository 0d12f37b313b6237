/** Structural rules for every statechart, checked against its definition. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import type { AnyStateNode } from 'xstate';
import { wordsOf } from '#inspector/state-words.ts';
import { describeStructure, nodesOf } from '#model-tests';
import { electionTimes } from '../../../src/domain/etcd/election-times.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { allMachines } from '../../../tools/statecharts.ts';
import type { StateMeta } from '../../../src/machines/shared/labels.ts';

const folder = join(import.meta.dirname, '../../../src/machines');
const machines = Object.fromEntries((await allMachines()).map(({ file, machine }) => [file, machine]));

/** Long-running actors, which last as long as their state and so need no deadline. */
const goesOn = [
  'subscription',
  'followReports',
  'daemonLease',
  'watchLock',
  'keepAlive',
  'fenceLostLeader',
  'load',
  'watchPressure',
  'certificates',
  'nodeWatch',
  'mesosSession',
  'leaderWatch',
  'membership',
  'failover',
  'rollout',
  'roster',
  'jobs',
  'snapshots',
  'storage',
  'marker',
];
/** Actors that are exempt from having a deadline, each with the reason. */
const waitsForEver = {
  evacuation: "it waits for users' work, and each of its calls has a deadline",
  vacateHosts: "it waits for users' work, and its other waits have deadlines",
  awaitJupyter: 'as for vacateHosts',
  evacuate: "it waits for the users' work, and its other steps have the deadlines of `evacuation`",
  saveVariables: 'it has the deadlines of `evacuation`',
  replaceContainers: "the daemon's rollout has deadlines for all but the users' work",
  restoreContainers: 'as for replaceContainers',
  recovery: 'each of its states has a deadline',
  awaitWork: 'it ends at the next due time, which may be a year away',
  saveBackup: 'a large backup takes any time, so the deadline of its child state counts from the last progress',
  attachLock: 'the expiry of the outgoing lease ends the wait',
  regainLease: 'as for acquireLease',
  awaitRelease: 'the lease of the active daemon ends only when that daemon does',
  acquireLease: 'each request has a timeout, and an abandoned attempt could leave the lock taken',
};

/** The source of a statechart's file and of its parts. They start with its name, unless it has its folder to itself. */
function sourceOf(file: string): string {
  const isAlone = Object.keys(machines).filter((other) => dirname(other) === dirname(file)).length === 1;
  return globSync(isAlone ? `${dirname(file)}/*.ts` : file.replace('.machine.', '.*.'), { cwd: folder })
    .map((path) => readFileSync(join(folder, path), 'utf8'))
    .join('\n');
}

test('every statechart in src/machines is tested', () => {
  assert.deepEqual(globSync('**/*.machine.ts', { cwd: folder }).toSorted(), Object.keys(machines).toSorted());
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

  test(`${machine.id}: every resting state has a label: what it waits for, and advice for the operator`, () => {
    const isLabelled = (node: AnyStateNode | undefined): boolean =>
      node !== undefined && (node.meta !== undefined || isLabelled(node.parent));
    const bare = nodesOf(machine)
      .filter((node) => node.type === 'atomic' && !(node.always ?? []).some(({ guard }) => guard === undefined))
      .filter((node) => !isLabelled(node))
      .map(({ id }) => id);
    assert.deepEqual(bare, [], `give these states a \`meta\` label, in src/machines/${file} or a part of it`);
    for (const node of nodesOf(machine)) {
      const { name, waitsFor, operator } = (node.meta ?? {}) as Partial<StateMeta>;
      assert.notEqual(name, wordsOf(node.key, { waitsFor }).name, `${node.id}: the name only repeats the key`);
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
  const files = globSync('*/*.ts', { cwd: folder }).filter((file) => file !== 'shared/limits.ts');
  const used = files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n');
  for (const [name, value] of Object.entries(limits)) {
    assert.ok(new RegExp(`\\blimits\\.${name}\\b|'${name}'`).test(used), `${name} is unused: remove it from src/machines/shared/limits.ts`);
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
