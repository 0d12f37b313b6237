import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { describe, test } from 'node:test';
import { watchRoute } from '../../../../src/operations/verify/chaos/route-watch.ts';
import { createEvent } from '../../../../src/domain/events/catalog.ts';
import type { FaultName } from '../../../../src/domain/fault-names.ts';
import { faults } from '../../../../src/operations/verify/chaos/faults.ts';
import { watchLeaders } from '../../../../src/operations/verify/chaos/leaders-watch.ts';
import { violatedGuarantees, unexpectedElections, type FaultEffect } from '../../../../src/operations/verify/chaos/guarantees.ts';
import { runRound, type LastCheck, type RoundOptions, type Round } from '../../../../src/operations/verify/chaos/round.ts';
import type { ConditionResult } from '../../../../src/operations/verify/conditions.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { watchDowntime, type DowntimeWatch } from '../../../../src/operations/verify/chaos/downtime-watch.ts';
import { FakeCluster, fakeContainer } from './fake-world.ts';

const ids = ['C1', 'C2', 'C3', 'C4', 'C5', 'C6', 'C7', 'C8'];
const tookMs = 5;
const conditionResults = (ok = true): ConditionResult[] =>
  ids.map((id) => ({ id, title: id, ok, probes: 1, failed: ok ? [] : [`${id} is broken`], tookMs }));

/** A round in which the cluster recovers at once and no request fails. */
const defaultOptions: RoundOptions = {
  verify: () => Promise.resolve(conditionResults()),
  watch: () => Promise.resolve({ nextResponse: () => Promise.resolve(), longestMs: () => 3, stop: () => ({ gapMs: 3, failures: [] }) }),
  effectTimeoutMs: 200,
  repairTimeoutMs: 5_000,
  responseTimeoutMs: 200,
};

/** Jupyter never answers. */
const silent: DowntimeWatch = {
  nextResponse: () => new Promise(() => undefined),
  longestMs: () => 4_321,
  stop: () => ({ gapMs: 4_321, failures: [] }),
};

/** A killed container is replaced and the replacement inherits its hostname, after any new leader has swapped to NAME-0. */
function recoveringCluster(): FakeCluster {
  const cluster = new FakeCluster();
  cluster.onKill = (id) => {
    const dead = cluster.containers.find((container) => container.id === id);
    const fresh = fakeContainer(4);
    cluster.events.push(createEvent('container.lost', { taskId: dead?.taskId ?? '', cause: 'failure', reason: 'TASK_FAILED' }));
    cluster.containers = [...cluster.containers.filter((container) => container !== dead), fresh];
    const leader = cluster.containers[0]?.taskId ?? '';
    cluster.names = swapped(cluster.names, leader).map((taskId) => (taskId === dead?.taskId ? fresh.taskId : taskId));
    if (cluster.route.container === dead?.taskId)
      cluster.route = { epoch: 3, container: leader, address: cluster.containers[0]?.address ?? '', port: 8888 };
  };
  return cluster;
}

function swapped(names: readonly string[], leader: string): string[] {
  const [first = ''] = names;
  return names.map((taskId, k) => (k === 0 ? leader : taskId === leader ? first : taskId));
}

function round(cluster: FakeCluster, fault: FaultName, changed: Partial<RoundOptions> = {}): Promise<Round> {
  return runRound(cluster.world, faults[fault], () => 0, { conditions: null }, { ...defaultOptions, ...changed });
}

describe('a chaos round', () => {
  for (const fault of ['kill-follower', 'kill-leader'] as const) {
    test(`${fault} passes if the cluster recovers with all guarantees kept`, async () => {
      const { failed, ok, serviceGapMs } = await round(recoveringCluster(), fault);
      assert.deepEqual({ failed, ok, serviceGapMs }, { failed: [], ok: true, serviceGapMs: 3 });
    });
  }

  test('fails with a reason if Jupyter never recovers', { timeout: 10_000 }, async () => {
    const { ok, failed, serviceGapMs } = await round(recoveringCluster(), 'kill-leader', {
      watch: () => Promise.resolve(silent),
    });
    assert.equal(ok, false);
    assert.equal(serviceGapMs, 4_321);
    assert.match(failed.join(), /Jupyter did not answer within \d/);
  });

  test('starts even if the hosts tables are briefly out of date', async () => {
    const cluster = recoveringCluster();
    const { names } = cluster;
    cluster.names = names.slice(1);
    setTimeout(() => (cluster.names = names), 50);
    assert.deepEqual((await round(cluster, 'kill-follower')).failed, []);
  });

  test('fails if the fault had no effect', async () => {
    // By default, the fake engine accepts a kill and the container keeps running.
    const { ok, failed } = await round(new FakeCluster(), 'kill-follower');
    assert.deepEqual({ ok, failed }, { ok: false, failed: ['the fault had no effect within 0.2 s'] });
  });

  test('reports why the container died, and fails if the daemon reports no reason or the wrong one', async () => {
    assert.equal((await round(recoveringCluster(), 'kill-process')).reason, 'TASK_FAILED');
    const silent = recoveringCluster();
    silent.events.push = () => 0;
    assert.deepEqual((await round(silent, 'kill-process')).failed, ['the daemon did not report why t1 was lost']);
    const cluster = recoveringCluster();
    cluster.answer = (address) => {
      cluster.onKill(cluster.containers.find((container) => container.address === address)?.id ?? '');
      return Promise.reject(new Error('the connection broke'));
    };
    const { failed } = await round(cluster, 'exhaust-memory');
    assert.deepEqual(failed, ['the reported reason does not match memory|Command exited with status 70: TASK_FAILED']);
  });

  test('fails if the hostnames of unaffected containers change', async () => {
    const cluster = recoveringCluster();
    const kill = cluster.onKill;
    cluster.onKill = (id) => {
      kill(id);
      cluster.names.reverse();
    };
    const { ok, failed } = await round(cluster, 'kill-follower');
    assert.equal(ok, false);
    assert.deepEqual(failed, ['F1: c-0 is t3, not t1', 'F1: c-2 is t1, not t3']);
  });

  for (const [cause, names, expected] of [
    ['rebalance', ['t2', 't4', 't5'], []],
    ['maintenance', ['t2', 't4', 't5'], []],
    ['failure', ['t2', 't4', 't5'], ['F2: c-2 is t5, not t3']],
    ['rebalance', ['t5', 't4', 't2'], ['F2: c-0 is t5, not t2', 'F2: c-2 is t2, not the replacement of t3']],
  ] as const) {
    test(`${expected.length === 0 ? 'passes' : 'fails'} with the names ${names.join()} if a ${cause} replaces the survivor t3`, async () => {
      const cluster = recoveringCluster();
      const kill = cluster.onKill;
      cluster.onKill = (id) => {
        kill(id);
        cluster.events.push(createEvent('container.lost', { taskId: 't3', cause, reason: '' }));
        cluster.containers = [2, 4, 5].map((k) => fakeContainer(k));
        cluster.names = [...names];
      };
      assert.deepEqual((await round(cluster, 'kill-leader')).failed, expected);
    });
  }

  test('fails if requests failed although only a follower died', async () => {
    const { ok, failed } = await round(recoveringCluster(), 'kill-follower', {
      watch: () =>
        Promise.resolve({
          nextResponse: () => Promise.resolve(),
          longestMs: () => 3,
          stop: () => ({ gapMs: 3, failures: ['502 Bad Gateway', '502 Bad Gateway'] }),
        }),
    });
    assert.deepEqual({ ok, failed }, { ok: false, failed: ['F1: 2 requests failed though only a follower died: 502 Bad Gateway'] });
  });

  test('fails with the conditions that still fail at the repair deadline', async () => {
    let asked = 0;
    const { ok, failed } = await round(recoveringCluster(), 'kill-follower', {
      verify: () => Promise.resolve(conditionResults((asked += 1) === 1)),
      repairTimeoutMs: 1,
    });
    assert.equal(ok, false);
    assert.ok(failed.includes('C5: C5 is broken'), failed.join());
  });

  test('does not start if the cluster is unhealthy', async () => {
    await assert.rejects(
      round(recoveringCluster(), 'kill-follower', { verify: () => Promise.resolve(conditionResults(false)) }),
      /the cluster is not healthy: C1: C1 is broken/,
    );
  });

  test('checks all conditions first, unless the previous round passed', async () => {
    const cluster = recoveringCluster();
    const last: LastCheck = { conditions: null };
    let asked: string[] = [];
    const verify: RoundOptions['verify'] = (_, only) => {
      asked.push(only?.join() ?? 'all');
      return Promise.resolve(conditionResults());
    };
    const first = async (changed: Partial<RoundOptions> = {}): Promise<string | undefined> => {
      asked = [];
      await runRound(cluster.world, faults['kill-follower'], () => 0, last, { ...defaultOptions, verify, ...changed });
      return asked[0];
    };
    assert.equal(await first(), 'all');
    assert.equal(await first({ watch: () => Promise.resolve(silent) }), 'C1,C3,C4');
    assert.equal(await first(), 'all', 'the round before it failed');
  });

  test('probes no container while Jupyter is down, because that would prolong the downtime', async () => {
    const cluster = recoveringCluster();
    const kill = cluster.onKill;
    cluster.onKill = (id) => {
      kill(id);
      const next = cluster.route;
      cluster.route = { epoch: 2, container: null };
      setTimeout(() => (cluster.route = next), 150);
    };
    const seen: (string | null)[] = [];
    const verify: RoundOptions['verify'] = () => {
      seen.push(cluster.route.container);
      return Promise.resolve(conditionResults());
    };
    const { ok } = await round(cluster, 'kill-leader', { verify });
    assert.deepEqual({ ok, seen }, { ok: true, seen: ['t1', 't2', 't2'] });
  });

  test('counts the time by which the slowest probe exceeds its baseline as repair time', async () => {
    let asked = 0;
    // The gateway holds the Jupyter probe (C7) until the route is open again.
    const verify = (): Promise<ConditionResult[]> =>
      Promise.resolve(
        conditionResults().map((result) => (result.id === 'C7' ? { ...result, tookMs: (asked += 1) === 1 ? 1_500 : 4_700 } : result)),
      );
    const { repairedMs } = await round(recoveringCluster(), 'kill-leader', { verify });
    assert.ok(repairedMs >= 3_200 && repairedMs < 4_700, String(repairedMs));
  });
});

test('after a majority is killed, the survivor forces a new cluster and no hostname points to a dead container', async () => {
  const cluster = new FakeCluster();
  cluster.onKill = (id) => {
    cluster.containers = cluster.containers.filter((container) => container.id !== id);
    if (cluster.containers.length > 1) return;
    cluster.containers.push(fakeContainer(4), fakeContainer(5));
    cluster.names = cluster.containers.map(({ taskId }) => taskId);
    cluster.route = { epoch: 3, container: 't3', address: '10.9.0.3', port: 8888 };
    const atMs = Date.now() + 1;
    cluster.decisions = [{ atMs, firstMs: atMs, times: 1, ...createEvent('quorum.forced', { taskId: 't3', revision: '7' }) }];
  };
  const { failed, did, successor } = await round(cluster, 'kill-majority');
  assert.deepEqual(failed, []);
  assert.match(did, /t1 and t2/);
  assert.equal(typeof successor?.afterMs, 'number');
  const broken = violatedGuarantees({
    clusterName: 'c',
    effect: { kind: 'majorityDied', taskIds: ['t1', 't2'] },
    before: { 'c-0': 't1', 'c-1': 't2', 'c-2': 't3' },
    after: { 'c-0': 't4', 'c-1': 't2', 'c-2': 't3' },
    leaders: ['t3'],
    failures: [],
  });
  assert.deepEqual(broken, ['F10: c-1 is t2, which is dead', 'F10: c-0 is t4, while t3 leads']);
});

describe('a partitioned leader', () => {
  /** The partition elects another leader and moves the route. The old leader's Jupyter stops, unless `stillServes` is set. */
  function partitionedCluster(stillServes = false): { readonly cluster: FakeCluster; readonly healed: () => boolean } {
    const cluster = new FakeCluster();
    let isHealed = false;
    cluster.answer = (_, script) =>
      Promise.resolve({ exitCode: script.includes('GET /api') && !stillServes ? 1 : 0, stdout: '', stderr: '' });
    cluster.onCut = ({ agent }) => {
      assert.equal(agent, 'h');
      cluster.containers.reverse();
      cluster.names = swapped(cluster.names, cluster.containers[0]?.taskId ?? '');
      cluster.route = { epoch: 3, container: 't3', address: '10.9.0.3', port: 8888 };
    };
    cluster.onHeal = () => (isHealed = true);
    return { cluster, healed: () => isHealed };
  }

  test('is succeeded by another leader, and the partition is healed afterwards', async () => {
    const { cluster, healed } = partitionedCluster();
    const { failed, successor } = await round(cluster, 'partition');
    assert.deepEqual(failed, []);
    assert.equal(successor?.what, 'another Jupyter');
    assert.ok(healed());
  });

  test('fails the round if its Jupyter keeps serving', async () => {
    const { cluster, healed } = partitionedCluster(true);
    const { failed } = await round(cluster, 'partition');
    assert.deepEqual(failed, ['F9: Jupyter on t1 still serves after the route moved']);
    assert.ok(healed());
  });
});

describe('a daemon fault', () => {
  /** A daemon that is killed, or resumed after a freeze, exits and restarts as the standby. */
  const withDaemons = (): FakeCluster => {
    const cluster = new FakeCluster();
    cluster.onSignal = (pid, signal) => {
      if (signal === 'SIGSTOP') cluster.frozen.push(pid);
      else cluster.daemons = [...cluster.daemons.filter((daemon) => daemon !== pid), pid + 100];
    };
    return cluster;
  };

  for (const fault of ['kill-daemon', 'freeze-daemon'] as const) {
    test(`${fault} passes if the standby takes over, and reports the takeover time`, async () => {
      const { failed, successor } = await round(withDaemons(), fault);
      assert.deepEqual(failed, []);
      assert.equal(successor?.what, 'active daemon');
      assert.equal(typeof successor?.afterMs, 'number');
    });

    test(`${fault} fails if the framework id changes`, async () => {
      const cluster = withDaemons();
      const { onSignal } = cluster;
      cluster.onSignal = (pid, signal) => {
        onSignal(pid, signal);
        cluster.frameworkId = 'G';
      };
      assert.deepEqual((await round(cluster, fault)).failed, ['F8: the framework changed from F to G']);
    });
  }

  test('fails if no daemon takes over', async () => {
    const cluster = new FakeCluster();
    cluster.onSignal = () => (cluster.daemons = []);
    const { failed } = await round(cluster, 'kill-daemon', { repairTimeoutMs: 100 });
    assert.deepEqual(failed, ['timed out after 0.1 s waiting for: active daemon', 'F8: the framework changed from F to null']);
  });

  test('fails if requests failed or a hostname moved, because no container was affected', async () => {
    const cluster = withDaemons();
    const { onSignal } = cluster;
    cluster.onSignal = (pid, signal) => {
      onSignal(pid, signal);
      cluster.names.reverse();
    };
    const { failed } = await round(cluster, 'kill-daemon', {
      watch: () =>
        Promise.resolve({
          nextResponse: () => Promise.resolve(),
          longestMs: () => 3,
          stop: () => ({ gapMs: 3, failures: ['502 Bad Gateway'] }),
        }),
    });
    assert.deepEqual(failed, [
      'F8: 1 requests failed though only the daemon failed: 502 Bad Gateway',
      'F8: c-0 is t3, not t1',
      'F8: c-2 is t1, not t3',
    ]);
  });

  test('fails if a frozen daemon becomes active again when it resumes', async () => {
    const cluster = withDaemons();
    cluster.onSignal = (pid, signal) => (cluster.frozen = signal === 'SIGSTOP' ? [pid] : []);
    const { failed } = await round(cluster, 'freeze-daemon');
    assert.match(failed.join(), /did not exit.*from process 12 to 11/);
  });

  test('refuses to freeze a daemon that has no standby', async () => {
    const cluster = withDaemons();
    cluster.daemons = [11];
    await assert.rejects(round(cluster, 'freeze-daemon'), /needs a standby daemon/);
  });
});

describe('a Mesos or ZooKeeper fault', () => {
  /** A killed process restarts last in its group, and the next one leads. No master leads while ZooKeeper is frozen. */
  const withMasters = (): FakeCluster => {
    const cluster = new FakeCluster();
    const three = (kind: 'master' | 'zookeeper', first: number): FakeCluster['mesos'] =>
      [0, 1, 2].map((k) => ({
        kind,
        role: `${kind}-${k}`,
        pid: first + k,
        state: k === 0 ? 'leads' : kind === 'master' ? 'stands by' : 'follows',
      }));
    cluster.mesos = [
      ...three('master', 20),
      ...three('zookeeper', 30),
      { kind: 'agent', role: 'mesos-agent-a', pid: 40, state: 'is registered' },
    ];
    const lead = (kind: string, pid: number | undefined): void => {
      cluster.mesos = cluster.mesos.map((part) =>
        part.kind !== kind ? part : { ...part, state: part.pid === pid ? 'leads' : kind === 'master' ? 'stands by' : 'follows' },
      );
    };
    cluster.onSignal = (pid, signal) => {
      const victim = cluster.mesos.find((part) => part.pid === pid);
      if (victim === undefined) return;
      if (signal === 'SIGKILL') {
        cluster.mesos = [...cluster.mesos.filter((part) => part !== victim), { ...victim, pid: pid + 100 }];
        if (victim.kind !== 'agent') lead(victim.kind, cluster.mesos.find(({ kind }) => kind === victim.kind)?.pid);
      } else lead('master', signal === 'SIGSTOP' ? undefined : 21);
    };
    return cluster;
  };

  for (const [fault, what] of [
    ['kill-master', 'leading master'],
    ['kill-zookeeper', 'leading ZooKeeper server'],
    ['freeze-zookeeper', 'leading master'],
    ['kill-agent', 'agent registered again'],
  ] as const) {
    test(`${fault} passes if the service recovers and the framework id is unchanged`, async () => {
      const { failed, successor } = await round(withMasters(), fault);
      assert.deepEqual(failed, []);
      assert.equal(successor?.what, what);
    });

    test(`${fault} is refused for an external Mesos`, async () => {
      await assert.rejects(round(new FakeCluster(), fault), /no local \w+ process/);
    });
  }

  test('fails if no master takes over from the killed one', async () => {
    const cluster = withMasters();
    cluster.onSignal = () => (cluster.mesos = []);
    const { failed } = await round(cluster, 'kill-master', { repairTimeoutMs: 100 });
    assert.deepEqual(failed, ['timed out after 0.1 s waiting for: leading master']);
  });

  test('fails if several masters lead at the same time', async () => {
    const cluster = withMasters();
    const { onSignal } = cluster;
    cluster.onSignal = (pid, signal) => {
      onSignal(pid, signal);
      if (signal === 'SIGCONT') cluster.mesos = cluster.mesos.map((part) => (part.kind === 'master' ? { ...part, state: 'leads' } : part));
    };
    const { parts } = cluster.world;
    const subscribed = await parts.daemon();
    // Delay the daemon's resubscription, so that the round polls the masters in the meantime.
    let asked = 0;
    Object.assign(parts, {
      daemon: () => Promise.resolve((asked += 1) < 8 ? { ...subscribed, tags: ['managing'] } : subscribed),
    });
    assert.deepEqual((await round(cluster, 'freeze-zookeeper')).failed, ['F5: master-0 and master-1 and master-2 led at the same time']);
  });
});

describe('the failover guarantees', () => {
  const before = { 'c-0': 'a', 'c-1': 'b', 'c-2': 'd' };
  const cases: readonly (readonly [string, FaultEffect, readonly string[], Readonly<Record<string, string>> | null, readonly string[]])[] =
    [
      [
        'a follower dies and its replacement takes its name',
        { kind: 'followerDied', taskId: 'b' },
        [],
        { 'c-0': 'a', 'c-1': 'new', 'c-2': 'd' },
        [],
      ],
      [
        'a follower dies and another follower takes its name',
        { kind: 'followerDied', taskId: 'b' },
        [],
        { 'c-0': 'a', 'c-1': 'd', 'c-2': 'new' },
        ['F1: c-1 is d, not the replacement of b', 'F1: c-2 is new, not d'],
      ],
      ['a follower dies and keeps its name', { kind: 'followerDied', taskId: 'b' }, [], before, ['F1: c-1 is b, not the replacement of b']],
      [
        'the leader dies, the new leader becomes NAME-0, and the replacement takes the name that this frees',
        { kind: 'leaderDied', taskId: 'a' },
        ['d'],
        { 'c-0': 'd', 'c-1': 'b', 'c-2': 'new' },
        [],
      ],
      [
        'the leader dies and an unaffected container is renamed',
        { kind: 'leaderDied', taskId: 'a' },
        ['d'],
        { 'c-0': 'd', 'c-1': 'new', 'c-2': 'b' },
        ['F2: c-1 is new, not b', 'F2: c-2 is b, not the replacement of a'],
      ],
      [
        'the leader dies and its replacement is NAME-0',
        { kind: 'leaderDied', taskId: 'a' },
        ['new'],
        { 'c-0': 'new', 'c-1': 'b', 'c-2': 'd' },
        ['F2: etcd elected new, and the first of them had no name before'],
      ],
      [
        'leadership moves and two names are swapped',
        { kind: 'leaderMoved', from: 'a', to: 'd' },
        ['d'],
        { 'c-0': 'd', 'c-1': 'b', 'c-2': 'a' },
        [],
      ],
      [
        'a follower dies and its replacement is elected',
        { kind: 'followerDied', taskId: 'b' },
        ['new'],
        { 'c-0': 'new', 'c-1': 'a', 'c-2': 'd' },
        [],
      ],
      ['leadership moves, and etcd then re-elects the former leader', { kind: 'leaderMoved', from: 'a', to: 'd' }, ['d', 'a'], before, []],
      [
        'etcd elects the leader again before it dies',
        { kind: 'leaderDied', taskId: 'a' },
        ['a', 'd', 'd'],
        { 'c-0': 'd', 'c-1': 'b', 'c-2': 'new' },
        [],
      ],
      [
        'the leader dies, and etcd elects twice',
        { kind: 'leaderDied', taskId: 'a' },
        ['d', 'b'],
        { 'c-0': 'b', 'c-1': 'd', 'c-2': 'new' },
        [],
      ],
      [
        'the leader dies, etcd elects twice, and the names follow the first election only',
        { kind: 'leaderDied', taskId: 'a' },
        ['d', 'b'],
        { 'c-0': 'd', 'c-1': 'b', 'c-2': 'new' },
        ['F2: c-1 is b, not d', 'F2: c-0 is d, not b'],
      ],
      [
        'leadership moves and the names do not change',
        { kind: 'leaderMoved', from: 'a', to: 'd' },
        [],
        before,
        ['F3: c-0 is a, not d', 'F3: c-2 is d, not a'],
      ],
      [
        'leadership moves and all names rotate',
        { kind: 'leaderMoved', from: 'a', to: 'd' },
        ['d'],
        { 'c-0': 'd', 'c-1': 'a', 'c-2': 'b' },
        ['F3: c-1 is a, not b', 'F3: c-2 is b, not a'],
      ],
      [
        'the hosts tables still differ at the end',
        { kind: 'leaderMoved', from: 'a', to: 'd' },
        ['d'],
        null,
        ['F3: the hosts tables of the containers differ'],
      ],
    ];
  for (const [title, effect, leaders, after, broken] of cases) {
    test(title, () => {
      const found = violatedGuarantees({ clusterName: 'c', effect, before, after, leaders, failures: [] });
      assert.deepEqual([...found].toSorted(), [...broken].toSorted());
    });
  }

  test('elections beyond those that a fault requires are counted', () => {
    assert.equal(unexpectedElections({ kind: 'followerDied', taskId: 'b' }, []), 0);
    assert.equal(unexpectedElections({ kind: 'followerDied', taskId: 'b' }, ['d']), 1);
    assert.equal(unexpectedElections({ kind: 'leaderDied', taskId: 'a' }, ['d']), 0);
    assert.equal(unexpectedElections({ kind: 'leaderMoved', from: 'a', to: 'd' }, ['d', 'a', 'b']), 2);
    assert.equal(unexpectedElections({ kind: 'leaderMoved', from: 'a', to: 'd' }, []), 0);
    assert.equal(unexpectedElections({ kind: 'majorityDied', taskIds: ['a', 'b'] }, ['b', 'c']), 0);
    assert.equal(unexpectedElections({ kind: 'majorityDied', taskIds: ['a', 'b'] }, ['c', 'c']), 1);
  });
});

const first = { taskId: 't1', memberId: '1', raftTerm: '1', clusterId: '77' };

test('the re-election of the same container is detected by its term', async () => {
  const cluster = new FakeCluster();
  let polls = 0;
  const { etcd } = cluster.world;
  const watch = watchLeaders(
    {
      ...cluster.world,
      etcd: { ...etcd, statuses: (endpoints, timeoutMs) => etcd.statuses(endpoints, timeoutMs).finally(() => (polls += 1)) },
    },
    first,
    cluster.containers,
  );
  const nextPoll = async (): Promise<void> => {
    for (const before = polls; polls < before + 2;) await new Promise((resolve) => setTimeout(resolve, 5));
  };
  try {
    await nextPoll();
    assert.deepEqual(watch.leaders(), []);
    cluster.raftTerm += 1;
    await nextPoll();
    await watch.pollAgain();
    assert.deepEqual(
      watch.leaders().map(({ taskId, raftTerm }) => [taskId, raftTerm]),
      [['t1', '2']],
    );
  } finally {
    watch.stop();
  }
});

describe('the time to close the old route', () => {
  const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
  const startWatches = async () => {
    const cluster = new FakeCluster();
    const { world } = cluster;
    let polls = 0;
    const counted: typeof world = {
      ...world,
      etcd: { ...world.etcd, statuses: (endpoints, timeoutMs) => world.etcd.statuses(endpoints, timeoutMs).finally(() => (polls += 1)) },
      readRoute: () => world.readRoute().finally(() => (polls += 1)),
    };
    const elected = watchLeaders(counted, first, cluster.containers.slice(1));
    const watch = await watchRoute(counted, 't1', elected);
    return {
      watch: { closedAfterElectionMs: () => watch.closedAfterElectionMs(), stop: () => (watch.stop(), elected.stop()) },
      elect: () => cluster.containers.shift(),
      close: () => (cluster.route = { epoch: 2, container: null }),
      /** Waits until both watches have polled since the last change. */
      seen: async (): Promise<void> => {
        const before = polls;
        while (polls < before + 6) await wait(5);
      },
    };
  };

  test('is measured from the election of another leader', async () => {
    const { watch, elect, close, seen } = await startWatches();
    elect();
    await seen();
    await wait(100);
    close();
    while (watch.closedAfterElectionMs() === null) await wait(5);
    assert.ok((watch.closedAfterElectionMs() ?? 0) >= 100, String(watch.closedAfterElectionMs()));
    watch.stop();
  });

  test('is zero if the route closed before the election', async () => {
    const { watch, elect, close, seen } = await startWatches();
    close();
    await seen();
    elect();
    while (watch.closedAfterElectionMs() === null) await wait(5);
    assert.equal(watch.closedAfterElectionMs(), 0);
    watch.stop();
  });

  test('is null if the route was not seen to close', async () => {
    const { watch, seen } = await startWatches();
    await seen();
    assert.equal(watch.closedAfterElectionMs(), null);
    watch.stop();
  });
});

test('ongoing downtime counts until the watch stops', async () => {
  let answers = true;
  const server = createServer((_, response) => (answers ? response.end('{}') : undefined)).listen(0, '127.0.0.1');
  try {
    await new Promise((resolve) => server.once('listening', resolve));
    const watch = await watchDowntime(new GatewayClient(`127.0.0.1:${(server.address() as { port: number }).port}`), 'token');
    await watch.nextResponse();
    answers = false;
    await new Promise((resolve) => setTimeout(resolve, 400));
    const { gapMs } = watch.stop();
    assert.ok(gapMs > 300, String(gapMs));
    assert.equal(watch.stop().gapMs, gapMs, 'the second call says the same');
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
