/** Contract tests of `ClusterStore`. The same cases run against the adapter with a real etcd, and against the simulated store. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, mock, test, type TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { closing, initialRoute, opening, type GatewayReport } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ClusterStore, LaunchIntent } from '../../../src/ports/cluster-store.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimStore } from '../../../src/sim/store.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { noEtcd, TestEtcd } from '../servers.ts';
import { pass, passUntil } from './virtual-time.ts';
import { runLeaseOf, type LeaseOptions } from '../../support/daemon-lease.ts';

/** One cluster's store, shared by several daemons and gateways. */
interface World {
  /** Creates a new daemon's store client. */
  daemon(): ClusterStore;
  /** Runs that daemon's lease, by default one of 2 s. */
  lease(store: ClusterStore, options?: LeaseOptions): ReturnType<typeof runLeaseOf>;
  /** Revokes the active daemon's lease without notifying it. */
  revokeDaemonLease(): Promise<void>;
  /** Writes a gateway's report, under that gateway's lease. */
  report(report: GatewayReport): Promise<void>;
  /** Revokes that gateway's lease. */
  revokeGatewayLease(id: string): Promise<void>;
  /** Awaits a promise, advancing virtual time if necessary. */
  until<T>(promise: Promise<T>): Promise<T>;
  pass(ms: number): Promise<void>;
}

const intent = (taskId: string): LaunchIntent => ({
  taskId,
  slot: 0,
  incarnation: 1,
  agentId: 'a',
  hostname: 'h',
  replaces: null,
  address: null,
  containerId: null,
  hostKeyFingerprint: null,
  etcdStarted: false,
  initialCluster: null,
});
const target = { container: 'c', address: '10.0.0.1', port: 8888 };
const code =
  (wanted: string) =>
  (error: unknown): boolean =>
    (error as { code?: unknown }).code === wanted;

function cases(makeWorld: () => Promise<World>): void {
  let world: World;
  const never = new AbortController().signal;
  const activate = async (store: ClusterStore, onDeposed: (why: string) => void = () => undefined): Promise<ClusterStore> => {
    await world.until(world.lease(store, { onDeposed }).acquired);
    return store;
  };
  before(async () => {
    world = await makeWorld();
  });

  test('a daemon is inactive and cannot write until it acquires the lock', async () => {
    const store = world.daemon();
    assert.equal(store.holdsLease(), false);
    await assert.rejects(world.until(store.saveNames(['x'])), code('REGENT_DEPOSED'));
    await assert.rejects(world.until(store.replaceRoute(initialRoute, closing(initialRoute))), code('REGENT_DEPOSED'));
    await store.close();
  });

  test("the next daemon loads the active daemon's writes, with a higher generation", async () => {
    const first = await activate(world.daemon());
    assert.equal(first.holdsLease(), true);
    await world.until(first.saveFrameworkId('F'));
    await world.until(first.saveIntent(intent('t1')));
    await world.until(first.saveIntent({ ...intent('t1'), address: '10.0.0.7' }));
    await world.until(first.saveIntent(intent('t2')));
    await world.until(first.deleteIntent('t2'));
    await world.until(first.deleteIntent('t2'));
    await world.until(first.saveNames(['t1', null]));
    await world.until(first.saveCommands({ isPaused: true, drained: ['agent1'], size: null }));
    await world.until(first.saveSurvivor({ taskId: 't1', clusterId: '7' }));
    await world.until(first.saveMarker('m-1'));
    const { generation } = await world.until(first.load());
    await world.until(first.close());

    const second = await activate(world.daemon());
    const loaded = await world.until(second.load());
    assert.deepEqual(
      { ...loaded, generation: '' },
      {
        generation: '',
        frameworkId: 'F',
        intents: [{ ...intent('t1'), address: '10.0.0.7' }],
        names: ['t1', null],
        marker: 'm-1',
        route: initialRoute,
        commands: { isPaused: true, drained: ['agent1'], size: null },
      },
    );
    assert.ok(BigInt(loaded.generation) > BigInt(generation));
    assert.deepEqual(await world.until(second.readSurvivor()), { taskId: 't1', clusterId: '7' });
    await world.until(second.close());
  });

  test('a second daemon waits until the first releases the lock', async () => {
    const first = await activate(world.daemon());
    const second = world.daemon();
    let isSecondIn = false;
    const waiting = world.lease(second).acquired.then(() => (isSecondIn = true));
    await world.pass(1_000);
    assert.equal(isSecondIn, false);
    await world.until(first.close());
    await world.until(waiting);
    assert.deepEqual([first.holdsLease(), second.holdsLease()], [false, true]);
    await world.until(second.close());
  });

  test('a daemon whose lease is revoked cannot write, and is notified', async () => {
    let notifyDeposed: (why: string) => void = () => undefined;
    const deposed = new Promise<string>((resolve) => (notifyDeposed = resolve));
    const first = await activate(world.daemon(), notifyDeposed);
    await world.until(first.saveNames(['before']));
    await world.revokeDaemonLease();
    await assert.rejects(world.until(first.saveNames(['after'])), code('REGENT_DEPOSED'));
    await assert.rejects(world.until(first.saveIntent(intent('late'))), code('REGENT_DEPOSED'));
    const second = await activate(world.daemon());
    const loaded = await world.until(second.load());
    assert.deepEqual(loaded.names, ['before']);
    assert.ok(!loaded.intents.some(({ taskId }) => taskId === 'late'));
    assert.ok((await world.until(deposed)) !== '');
    assert.equal(first.holdsLease(), false);
    await world.until(second.close());
  });

  for (const [isSuperseded, expected] of [
    [false, 'regained'],
    [true, 'deposed'],
  ] as const)
    test(`an expired lease ${isSuperseded ? 'is not regained after' : 'is regained unless'} another daemon was active`, async () => {
      const [first, second] = [world.daemon(), world.daemon()];
      const { promise, resolve } = Promise.withResolvers<string>();
      const callbacks = { onDeposed: () => resolve('deposed'), onRegained: () => resolve('regained') };
      await world.until(world.lease(first, { isOverloaded: true, ...callbacks }).acquired);
      await world.revokeDaemonLease();
      if (isSuperseded) await world.until((await activate(second)).close());
      assert.deepEqual([await world.until(promise), first.holdsLease()], [expected, !isSuperseded]);
      const saved = world.until(first.saveNames(['again']));
      await (isSuperseded ? assert.rejects(saved, code('REGENT_DEPOSED')) : saved);
      await world.until(first.close());
    });

  test('a lock that is attached to another lease ends with that one', async () => {
    const [store, standby] = [world.daemon(), world.daemon()];
    const { lock } = store;
    const take = async (daemon: ClusterStore): Promise<boolean> => daemon.lock.take(await daemon.lock.grant(60_000));
    const first = await world.until(lock.grant(60_000));
    assert.equal(await world.until(lock.take(first)), true);
    assert.equal(store.holdsLease(), false, 'only `hold` lets it act');
    const second = await world.until(lock.grant(2_000));
    for (const lease of [first, second]) lock.hold(lease, lock.now() + 1_800);
    await world.until(lock.attach(second));
    await world.until(store.saveNames(['exchanged']));
    assert.deepEqual([await world.until(lock.renew(second)), await world.until(take(standby))], [2_000, false]);
    await world.until(standby.lock.awaitRelease(never));
    assert.deepEqual([store.holdsLease(), await world.until(lock.renew(second)), await world.until(lock.renew(first))], [false, 0, 60_000]);
    assert.equal(await world.until(take(standby)), true);
    await assert.rejects(world.until(lock.attach(first)));
    await world.until(Promise.all([store.close(), standby.close()]));
  });

  test('a regained lease returns to the normal length after the overload', async () => {
    const [store, standby] = [world.daemon(), world.daemon()];
    const { promise: regained, resolve: onRegained } = Promise.withResolvers<void>();
    const attach = mock.method(store.lock, 'attach');
    const lease = world.lease(store, { regainedMs: 3_600_000, isOverloaded: true, onRegained });
    await world.until(lease.acquired);
    await world.revokeDaemonLease();
    await world.until(regained);
    lease.setOverloaded(false);
    while (attach.mock.callCount() === 0) await world.pass(100);
    await world.until(attach.mock.calls[0].result);
    await world.until(store.saveNames(['shortened']));
    lease.stop();
    await world.until((await activate(standby)).close());
    await world.until(store.close());
  });

  test('replacing a route requires the expected value and the next epoch, and is idempotent', async () => {
    const store = await activate(world.daemon());
    const start = await world.until(store.readRoute());
    const closed = closing(start);
    await world.until(store.replaceRoute(start, closed));
    await world.until(store.replaceRoute(start, closed));
    const open = opening(closed, target);
    await assert.rejects(world.until(store.replaceRoute(start, open)), code('REGENT_EXPOSURE_CHANGED'));
    await assert.rejects(world.until(store.replaceRoute(closed, { ...open, epoch: open.epoch + 1 })), code('REGENT_EXPOSURE_CHANGED'));
    await world.until(store.replaceRoute(closed, open));
    const other = { ...opening(closed, { ...target, container: 'd' }), epoch: open.epoch + 1 };
    await assert.rejects(
      world.until(store.replaceRoute(open, other)),
      code('REGENT_EXPOSURE_CHANGED'),
      'an open route must be closed first',
    );
    assert.deepEqual(await world.until(store.readRoute()), open);
    await world.until(store.replaceRoute(open, closing(open)));
    await world.until(store.close());
  });

  test('a closure is confirmed once every gateway has reported it or lost its lease', async () => {
    const store = await activate(world.daemon());
    assert.deepEqual(await world.until(store.awaitGateways(1, never)), []);
    await world.report({ id: 'g1', epoch: 4, state: 'open' });
    await world.report({ id: 'g2', epoch: 4, state: 'open' });
    let isFollowed = false;
    const following = store.awaitGateways(5, never).then((reports) => {
      isFollowed = true;
      return reports;
    });
    await world.pass(300);
    assert.equal(isFollowed, false);
    await world.report({ id: 'g1', epoch: 5, state: 'closed' });
    await world.pass(300);
    assert.equal(isFollowed, false, 'the other gateway has not confirmed');
    await world.revokeGatewayLease('g2');
    const reports = await world.until(following);
    assert.deepEqual(
      reports.map(({ id, epoch }) => [id, epoch]),
      [['g1', 5]],
    );
    await world.revokeGatewayLease('g1');
    await world.until(store.close());
  });

  test('waiting for gateways can be cancelled', async () => {
    const store = await activate(world.daemon());
    await world.report({ id: 'g3', epoch: 1, state: 'open' });
    const controller = new AbortController();
    const following = store.awaitGateways(9, controller.signal);
    await world.pass(100);
    controller.abort();
    await assert.rejects(world.until(following), code('REGENT_STORE_UNREACHABLE'));
    await world.revokeGatewayLease('g3');
    await world.until(store.close());
  });

  test('a secret is created once, and concurrent callers get the same value', async () => {
    const store = await activate(world.daemon());
    let created = 0;
    const create = (): Promise<string> => Promise.resolve(`secret ${++created}`);
    const [one, other] = await world.until(Promise.all([store.secret('s', create), world.daemon().secret('s', create)]));
    assert.equal(one, other);
    assert.equal(await world.until(store.secret('s', create)), one);
    await world.until(store.close());
  });

  test('only the active daemon can replace a secret', async () => {
    const store = world.daemon();
    await assert.rejects(world.until(store.replaceSecret('s', 'another')), code('REGENT_DEPOSED'));
    await activate(store);
    await world.until(store.replaceSecret('s', 'another'));
    assert.equal(await world.until(world.daemon().secret('s', () => Promise.resolve('x'))), 'another');
    await world.until(store.close());
  });

  test('erasing closes the route and deletes the other state, but keeps the secrets', async () => {
    const store = await activate(world.daemon());
    const current = await world.until(store.readRoute());
    const open = opening(current, target);
    await world.until(store.forgetServed());
    assert.equal(await world.until(store.hasServed()), false);
    await world.until(store.replaceRoute(current, open));
    await world.until(store.saveIntent(intent('t9')));
    const secret = await world.until(store.secret('kept', () => Promise.resolve('x')));
    await world.until(store.saveMarker('m-1'));
    assert.equal(await world.until(store.hasServed()), true);
    await world.until(store.erase());
    assert.equal(await world.until(store.hasServed()), false);
    const loaded = await world.until(store.load());
    assert.deepEqual([loaded.frameworkId, loaded.intents, loaded.names, loaded.marker], [null, [], [], undefined]);
    assert.equal(await world.until(store.readSurvivor()), null);
    assert.deepEqual(loaded.route, closing(open));
    assert.equal(await world.until(store.secret('kept', () => Promise.resolve('y'))), secret);
    await world.until(store.close());
  });
}

async function simulated(): Promise<World> {
  const clock = new VirtualClock();
  const network = new Network(clock, new Random(1));
  const store = new SimStore(clock, network, { intentDeleted: () => undefined });
  const leases = new Map<string, string>();
  let daemons = 0;
  return {
    daemon: () => store.port(`daemon-${++daemons}`),
    lease: (daemon, options) => runLeaseOf(daemon, { normalMs: 2_000, clock, ...options }),
    revokeDaemonLease: async () => store.revoke(store.inCharge ?? ''),
    report: async (report) => {
      const lease = leases.get(report.id) ?? store.grantLease(30_000);
      leases.set(report.id, lease);
      store.report(report, lease);
    },
    revokeGatewayLease: async (id) => {
      store.revokeLease(leases.get(id) ?? '');
      leases.delete(id);
    },
    until: (promise) => passUntil(clock, promise),
    pass: (ms) => pass(clock, ms),
  };
}

const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
const keyFile = join(folder, 'key');
after(() => rmSync(folder, { recursive: true, force: true }));

async function real({ url, client }: TestEtcd): Promise<World> {
  const leases = new Map<string, string>();
  return {
    daemon: () => createClusterStore({ endpoints: [url], clusterName: 'contract', keyFile }),
    lease: (daemon, options) => runLeaseOf(daemon, { normalMs: 2_000, ...options }),
    revokeDaemonLease: async () => {
      const holder = await client.get('/regent/contract/daemon');
      await client.revokeLease((JSON.parse(holder?.value ?? '{}') as { lease: string }).lease);
    },
    report: async (report) => {
      const lease = leases.get(report.id) ?? (await client.grantLease(30));
      leases.set(report.id, lease);
      await client.put(`/regent/contract/gateway/${report.id}`, JSON.stringify(report), lease);
    },
    revokeGatewayLease: async (id) => {
      await client.revokeLease(leases.get(id) ?? '0');
      leases.delete(id);
    },
    until: (promise) => promise,
    pass: (ms) => pause(ms),
  };
}

describe('the simulated store', () => cases(simulated));

describe('the store in a real etcd', { skip: noEtcd }, () => {
  let etcd: TestEtcd;
  before(async () => void (etcd = await TestEtcd.start()));
  after(() => etcd.stop());
  cases(() => real(etcd));

  /** Starts a daemon in a child process, and waits until it is active. */
  const startActiveDaemon = async (t: TestContext, leaseTtlSeconds: number) => {
    const child = spawn(process.execPath, [join(import.meta.dirname, 'daemon-process.ts'), etcd.url, keyFile, String(leaseTtlSeconds)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.after(() => child.kill('SIGKILL'));
    const output: string[] = [];
    child.stdout.setEncoding('utf8').on('data', (lines: string) => output.push(...lines.trimEnd().split('\n')));
    await once(child.stdout, 'data');
    return { child, output };
  };
  const standBy = async (): Promise<ClusterStore> => {
    const store = createClusterStore({ endpoints: [etcd.url], clusterName: 'contract', keyFile });
    await runLeaseOf(store, { normalMs: 2_000 }).acquired;
    return store;
  };

  test('a standby takes over from a daemon that died on the same host, without waiting for its lease', async (t) => {
    const { child } = await startActiveDaemon(t, 3_600);
    const current = standBy();
    child.kill('SIGKILL');
    await (await current).close();
  });

  test('a standby takes over from a frozen daemon, which does not act after it resumes', async (t) => {
    const { child, output } = await startActiveDaemon(t, 2);
    child.kill('SIGSTOP');
    const successor = await standBy();
    const before = output.length;
    const ended = once(child, 'exit');
    child.kill('SIGCONT');
    await ended;
    assert.match(output.slice(before).join(), /^deposed: /);
    assert.equal(successor.holdsLease(), true);
    await successor.close();
  });
});
