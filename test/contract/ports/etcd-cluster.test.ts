/** Contract tests of `EtcdCluster`. The same cases, with the same error messages, run against real and simulated etcd members. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { etcdLimits } from '../../../src/domain/etcd/etcd-limits.ts';
import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { createEtcdCluster } from '../../../src/adapters/etcd/cluster.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { isSameLeadership, settledLeader, type Leader } from '../../../src/domain/etcd/leadership.ts';
import { initialCluster, peerUrlOf, type ListedMember } from '../../../src/domain/etcd/membership.ts';
import type { EtcdCluster, EtcdEndpoint } from '../../../src/ports/etcd-cluster.ts';
import { SimEtcd } from '../../../src/sim/etcd.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';
import { stopEtcdProcess, spawnEtcd, type EtcdProcess } from './real-etcd.ts';
import { noEtcd } from '../servers.ts';
import { pass, passUntil } from './virtual-time.ts';

/** A set of etcd members, and the port under test. */
interface World {
  readonly etcd: EtcdCluster;
  addressOf(k: number): string;
  start(name: string, address: string, initial: string, state: 'new' | 'existing'): void;
  kill(name: string): Promise<void>;
  until<T>(promise: Promise<T>): Promise<T>;
  pass(ms: number): Promise<void>;
  /** Real or virtual time, from an arbitrary origin. */
  nowMs(): number;
  close(): Promise<void>;
}

const statusTimeoutMs = 400;

function cases(makeWorld: () => World): void {
  let world: World;
  let members: EtcdEndpoint[] = [];
  before(() => {
    world = makeWorld();
    members = [1, 2, 3].map((k) => ({ taskId: `m${k}`, address: world.addressOf(k) }));
  });
  after(() => world.close());

  const retry = async <T>(attempt: () => Promise<T>, withinMs = 20_000): Promise<T> => {
    for (let leftMs = withinMs; ; leftMs -= 100) {
      try {
        return await world.until(attempt());
      } catch (error) {
        if (leftMs <= 0) throw error;
        await world.pass(100);
      }
    }
  };
  const leaderOf = (endpoints: readonly EtcdEndpoint[], voters: number, former: Leader | null = null) =>
    retry(async () => {
      const leader = settledLeader(await world.etcd.statuses(endpoints, statusTimeoutMs), voters, former);
      assert.ok(leader !== null && (former === null || !isSameLeadership(leader, former)), 'no other member leads yet');
      return leader;
    });
  /** etcd's refusal, or `null` if the request succeeded. Retries if the response is lost, as it can be on a busy machine. */
  const refusalOf = (request: () => Promise<unknown>): Promise<RegentError | null> =>
    retry(async () => {
      try {
        await request();
        return null;
      } catch (error) {
        if (!(error instanceof RegentError) || error.message.startsWith('etcd does not answer')) throw error;
        return error;
      }
    });
  const assertRefused = async (request: () => Promise<unknown>, code: string, message: RegExp): Promise<void> => {
    const refusal = await refusalOf(request);
    assert.ok(refusal !== null, `it was not refused: ${String(message)}`);
    assert.equal(refusal.code, code, refusal.message);
    assert.match(refusal.message, message);
  };
  const listed = (): Promise<readonly ListedMember[]> => retry(() => world.etcd.members(members));
  const idOf = async (name: string): Promise<string> => (await listed()).find((member) => member.name === name)?.id ?? '';
  const assertUnreachable = (request: () => Promise<unknown>): Promise<void> =>
    assert.rejects(world.until(request()), { code: 'REGENT_ETCD_UNREACHABLE' });

  test('an unresponsive member is omitted from the statuses, which return by the timeout', async () => {
    assert.deepEqual(await world.until(world.etcd.statuses(members, statusTimeoutMs)), []);
    await assertUnreachable(() => world.etcd.members(members));
  });

  test('an initial member without a first leader answers no client, but tells whom it waits for', async () => {
    const [first = assert.fail('no member')] = members;
    assert.equal(await world.until(world.etcd.peerView(first)), null);
    world.start(first.taskId, first.address, initialCluster(members), 'new');
    const { hasJoined, members: peers } = await retry(
      async () => (await world.etcd.peerView(first)) ?? assert.fail('it does not respond yet'),
    );
    assert.equal(hasJoined, false);
    assert.deepEqual(peers.map(({ name }) => name).toSorted(), ['m1', 'm2', 'm3']);
    assert.deepEqual(await world.until(world.etcd.statuses(members, statusTimeoutMs)), []);
  });

  let startedMs = 0;
  test('three initial members become voters with one leader', async () => {
    startedMs = world.nowMs();
    for (const { taskId, address } of members.slice(1)) world.start(taskId, address, initialCluster(members), 'new');
    const leader = await leaderOf(members, 3);
    const voters = await retry(async () => {
      const found = await world.etcd.members(members);
      assert.deepEqual(found.map(({ name }) => name).toSorted(), ['m1', 'm2', 'm3']);
      return found;
    });
    assert.ok(voters.every(({ isLearner }) => !isLearner));
    assert.ok(voters.some(({ id, name }) => id === leader.memberId && name === leader.taskId));
    assert.deepEqual(voters.find(({ name }) => name === 'm1')?.peerUrls, [peerUrlOf(world.addressOf(1))]);
    await retry(async () => assert.equal((await world.etcd.statuses(members, statusTimeoutMs)).length, 3));
    for (const member of members) await retry(async () => assert.equal((await world.etcd.peerView(member))?.hasJoined, true));
    const [{ clusterId }] = await world.until(world.etcd.statuses(members, statusTimeoutMs));
    assert.equal((await world.until(world.etcd.peerView(members[0])))?.clusterId, clusterId);
  });

  test('a write through one member is read through all', () => retry(() => world.etcd.putThroughOneGetThroughAll(members, 'k', 'v')));

  test('the serving lease is granted only at the revision that was read', async () => {
    const read = () => retry(() => world.etcd.readLease(members));
    /** Reads the holder first, because an earlier attempt may have succeeded although its response was lost. */
    const grant = (holder: string | null): Promise<void> =>
      retry(async () => {
        const current = await world.etcd.readLease(members);
        if (current.holder !== holder) await world.etcd.grantLease(members, holder, current.revision);
      });
    const before = await read();
    assert.equal(before.holder, null);
    await grant('m1');
    assert.equal((await read()).holder, 'm1');
    await assertRefused(() => world.etcd.grantLease(members, 'm2', before.revision), 'REGENT_ETCD_NOT_YET', /meanwhile/);
    await grant(null);
    assert.equal((await read()).holder, null);
  });

  test('members are not added before all have been connected for 5 s', async () => {
    const peerUrl = peerUrlOf(world.addressOf(4));
    const add = (): Promise<void> => world.etcd.addLearner(members, peerUrl);
    const refusal = await refusalOf(add);
    if (refusal === null) assert.ok(world.nowMs() - startedMs >= 5_000, 'a member was added too soon');
    else assert.match(refusal.message, /etcdserver: unhealthy cluster/);
    await world.pass(6_000);
    const learner = await retry(async () => {
      const found = (await world.etcd.members(members)).find(({ peerUrls }) => peerUrls.includes(peerUrl));
      if (found === undefined) await add();
      assert.ok(found !== undefined, 'the learner is not listed yet');
      return found;
    });
    assert.deepEqual({ ...learner, id: '' }, { id: '', name: '', peerUrls: [peerUrl], isLearner: true });
  });

  test('a second learner and a duplicate peer URL are refused', async () => {
    await assertRefused(
      () => world.etcd.addLearner(members, peerUrlOf(world.addressOf(5))),
      'REGENT_ETCD_NOT_YET',
      /etcdserver: too many learner members in cluster/,
    );
    await assertRefused(
      () => world.etcd.addLearner(members, peerUrlOf(world.addressOf(1))),
      'REGENT_ETCD_UNREACHABLE',
      /etcdserver: Peer URLs already exists/,
    );
  });

  test('a learner is promoted only after it has caught up, and only once', async () => {
    const learner = (await listed()).find(({ isLearner }) => isLearner);
    const memberId = learner?.id ?? '';
    await assertRefused(
      () => world.etcd.promote(members, memberId),
      'REGENT_ETCD_NOT_YET',
      /etcdserver: can only promote a learner member which is in sync with leader/,
    );
    const fourth = { taskId: 'm4', address: world.addressOf(4) };
    world.start('m4', fourth.address, initialCluster([...members, fourth]), 'existing');
    await retry(async () => {
      const isVoter = (await world.etcd.members(members)).some(({ id, isLearner }) => id === memberId && !isLearner);
      if (!isVoter) await world.etcd.promote(members, memberId);
    });
    members.push(fourth);
    assert.equal((await listed()).filter(({ isLearner }) => !isLearner).length, 4);
    await assertRefused(
      () => world.etcd.promote(members, memberId),
      'REGENT_ETCD_NOT_YET',
      /etcdserver: can only promote a learner member/,
    );
  });

  test('an unknown member is neither promoted nor removed', async () => {
    await assertRefused(() => world.etcd.promote(members, '12345'), 'REGENT_ETCD_UNREACHABLE', /etcdserver: member not found/);
    await assertRefused(() => world.etcd.remove(members, '12345'), 'REGENT_ETCD_UNREACHABLE', /etcdserver: member not found/);
  });

  test('leadership is transferred to a live voter', async () => {
    const leader = await leaderOf(members, 4);
    const other = members.find(({ taskId }) => taskId !== leader.taskId) ?? members[0]!;
    const endpoint = members.find(({ taskId }) => taskId === leader.taskId) ?? members[0]!;
    const memberId = await idOf(other.taskId);
    await world.until(world.etcd.moveLeader(endpoint, memberId));
    const next = await leaderOf(members, 4, leader);
    assert.equal(next.taskId, other.taskId);
    assert.ok(BigInt(next.raftTerm) > BigInt(leader.raftTerm), 'in a newer term');
    await assertRefused(() => world.etcd.moveLeader(endpoint, memberId), 'REGENT_ETCD_UNREACHABLE', /etcdserver: not leader/);
  });

  test("a voter starts a triggered election at once, but only in the given leader's term", async () => {
    const leader = await leaderOf(members, 4);
    // The leader is alive, so no member would start an election by itself.
    const voter = await retry(async () => {
      const [found] = (await world.etcd.statuses(members, statusTimeoutMs)).filter(({ taskId }) => taskId !== leader.taskId);
      assert.ok(found !== undefined, 'only the leader answers');
      return found;
    });
    const address = members.find(({ taskId }) => taskId === voter.taskId)?.address ?? '';
    const call = (): Promise<void> => retry(() => world.etcd.callElection({ ...voter, address }, leader));
    await call();
    const next = await leaderOf(members, 4, leader);
    assert.equal(next.taskId, voter.taskId);
    assert.ok(BigInt(next.raftTerm) > BigInt(leader.raftTerm), 'in a newer term');
    await call();
    await world.pass(statusTimeoutMs);
    assert.deepEqual(await leaderOf(members, 4), next);
  });

  test('a dead leader is succeeded in a newer term', async () => {
    const leader = await leaderOf(members, 4);
    await world.kill(leader.taskId);
    const left = members.filter(({ taskId }) => taskId !== leader.taskId);
    const next = await leaderOf(left, 4, leader);
    assert.ok(next.taskId !== leader.taskId && BigInt(next.raftTerm) > BigInt(leader.raftTerm));
    members = left;
    // Removing a dead member does not endanger the quorum, so etcd allows it.
    await retry(async () => {
      const isListed = (await world.etcd.members(members)).some(({ id }) => id === leader.memberId);
      if (isListed) await world.etcd.remove(members, leader.memberId);
    });
    assert.deepEqual((await listed()).map(({ name }) => name).toSorted(), members.map(({ taskId }) => taskId).toSorted());
  });

  test('a live member is not removed if that would break the quorum', async () => {
    const leader = await leaderOf(members, 3);
    const [dead, alive] = members.filter(({ taskId }) => taskId !== leader.taskId);
    const aliveId = await idOf(alive?.taskId ?? '');
    await world.kill(dead?.taskId ?? '');
    await leaderOf(members, 3);
    await world.pass(1_000);
    await assertRefused(() => world.etcd.remove(members, aliveId), 'REGENT_ETCD_NOT_YET', /etcdserver: unhealthy cluster/);
    // Without a quorum, listing and writing fail.
    await world.kill(alive?.taskId ?? '');
    await world.pass(3_000);
    await assertUnreachable(() => world.etcd.members(members));
    await assert.rejects(
      world.until(
        world.etcd.putThroughOneGetThroughAll(
          members.filter(({ taskId }) => taskId === leader.taskId),
          'k',
          'v',
        ),
      ),
    );
    await retry(async () => {
      const statuses = await world.etcd.statuses(members, statusTimeoutMs);
      assert.deepEqual(
        statuses.map(({ taskId, leaderId }) => [taskId, leaderId]),
        [[leader.taskId, '0']],
        'the remaining member knows no leader',
      );
    });
  });
}

function simulated(): World {
  const clock = new VirtualClock();
  const random = new Random(1);
  const network = new Network(clock, random);
  const etcd = new SimEtcd(clock, random, network, {
    bootstrapping: () => undefined,
    rebuilding: () => undefined,
    restored: () => undefined,
    beforeChange: () => undefined,
    memberStarted: () => undefined,
  });
  return {
    etcd: etcd.port('daemon'),
    addressOf: (k) => `10.60.0.${k}`,
    start: (name, address, initial, initialClusterState) =>
      etcd.start(name, address, {
        name,
        initialCluster: initial,
        initialClusterState,
        clusterToken: 'contract',
        heartbeatMs: 50,
        electionMs: 500,
        limits: etcdLimits(512),
      }),
    kill: async (name) => etcd.stop(name),
    until: (promise) => passUntil(clock, promise),
    pass: (ms) => pass(clock, ms),
    nowMs: () => clock.now(),
    close: async () => undefined,
  };
}

const authority = await openEtcdAuthority('contract', memorySecrets());

function real(): World {
  const running = new Map<string, EtcdProcess>();
  const etcd = createEtcdCluster(authority);
  return {
    etcd,
    addressOf: (k) => `127.60.2.${k}`,
    start: (name, address, initial, state) => {
      running.set(
        name,
        spawnEtcd(
          name,
          address,
          ['--initial-cluster', initial, '--initial-cluster-state', state, '--initial-cluster-token', 'contract'],
          authority,
        ),
      );
    },
    kill: async (name) => {
      const process = running.get(name);
      running.delete(name);
      if (process !== undefined) await stopEtcdProcess(process);
    },
    until: (promise) => promise,
    pass: (ms) => pause(ms),
    nowMs: () => performance.now(),
    close: async () => {
      await etcd.close();
      await Promise.all([...running.values()].map(stopEtcdProcess));
    },
  };
}

describe('simulated etcd members', () => cases(simulated));
describe('real etcd members', { skip: noEtcd }, () => cases(real));
