/** Contract tests of `ClusterStore`. The same cases run against the adapter with a real etcd, and against the simulated store. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createCipheriv } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test, type TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { forgetContainers } from '../../../src/adapters/store/forget-containers.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { closing, initialRoute, opening, type GatewayReport } from '../../../src/domain/exposure.ts';
import type { ClusterStore, LaunchIntent } from '../../../src/ports/cluster-store.ts';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimStore } from '../../../src/sim/store.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './real-etcd.ts';
import { noEtcd } from '../servers.ts';
import { pass, passUntil } from './virtual-time.ts';

/** One cluster's store, shared by several daemons and gateways. */
interface World {
  /** Creates a new daemon's store client. */
  daemon(): ClusterStore;
  /** Revokes the active daemon's lease without notifying it. */
  revokeDaemonLease(): Promise<void>;
  /** Writes a gateway's report, under that gateway's lease. */
  report(report: GatewayReport): Promise<void>;
  /** Revokes that gateway's lease. */
  revokeGatewayLease(id: string): Promise<void>;
  /** Awaits a promise, advancing virtual time if necessary. */
  until<T>(promise: Promise<T>): Promise<T>;
  pass(ms: number): Promise<void>;
  close(): Promise<void>;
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
    await world.until(store.takeCharge({ signal: never, onDeposed }));
    return store;
  };
  before(async () => {
    world = await makeWorld();
  });
  after(() => world.close());
  const once = (title: string, run: () => Promise<void>): void => {
    test(title, run);
  };

  once('a daemon is inactive and cannot write until it acquires the lock', async () => {
    const store = world.daemon();
    assert.equal(store.holdsLease(), false);
    await assert.rejects(world.until(store.saveNames(['x'])), code('REGENT_DEPOSED'));
    await assert.rejects(world.until(store.replaceExposure(initialRoute, closing(initialRoute))), code('REGENT_DEPOSED'));
    await store.close();
  });

  once("the next daemon loads the active daemon's writes, with a higher generation", async () => {
    const first = await activate(world.daemon());
    assert.equal(first.holdsLease(), true);
    await world.until(first.saveFrameworkId('F'));
    await world.until(first.saveIntent(intent('t1')));
    await world.until(first.saveIntent({ ...intent('t1'), address: '10.0.0.7' }));
    await world.until(first.saveIntent(intent('t2')));
    await world.until(first.deleteIntent('t2'));
    await world.until(first.deleteIntent('t2'));
    await world.until(first.saveNames(['t1', null]));
    await world.until(first.saveOrders({ isPaused: true, drained: ['agent1'], size: null }));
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
        exposure: initialRoute,
        orders: { isPaused: true, drained: ['agent1'], size: null },
      },
    );
    assert.ok(BigInt(loaded.generation) > BigInt(generation));
    await world.until(second.close());
  });

  once('a second daemon waits until the first releases the lock', async () => {
    const first = await activate(world.daemon());
    const second = world.daemon();
    let isSecondIn = false;
    const waiting = second.takeCharge({ signal: never, onDeposed: () => undefined }).then(() => (isSecondIn = true));
    await world.pass(1_000);
    assert.equal(isSecondIn, false);
    await world.until(first.close());
    await world.until(waiting);
    assert.deepEqual([first.holdsLease(), second.holdsLease()], [false, true]);
    await world.until(second.close());
  });

  once('a daemon whose lease is revoked cannot write, and is notified', async () => {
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

  once('replacing a route requires the expected value and the next epoch, and is idempotent', async () => {
    const store = await activate(world.daemon());
    const start = await world.until(store.readExposure());
    const closed = closing(start);
    await world.until(store.replaceExposure(start, closed));
    await world.until(store.replaceExposure(start, closed));
    const open = opening(closed, target);
    await assert.rejects(world.until(store.replaceExposure(start, open)), code('REGENT_EXPOSURE_CHANGED'));
    await assert.rejects(world.until(store.replaceExposure(closed, { ...open, epoch: open.epoch + 1 })), code('REGENT_EXPOSURE_CHANGED'));
    await world.until(store.replaceExposure(closed, open));
    const other = { ...opening(closed, { ...target, container: 'd' }), epoch: open.epoch + 1 };
    await assert.rejects(
      world.until(store.replaceExposure(open, other)),
      code('REGENT_EXPOSURE_CHANGED'),
      'an open route must be closed first',
    );
    assert.deepEqual(await world.until(store.readExposure()), open);
    await world.until(store.replaceExposure(open, closing(open)));
    await world.until(store.close());
  });

  once('a closure is confirmed once every gateway has reported it or lost its lease', async () => {
    const store = await activate(world.daemon());
    assert.deepEqual(await world.until(store.gatewaysFollowed(1, never)), []);
    await world.report({ id: 'g1', epoch: 4, state: 'open' });
    await world.report({ id: 'g2', epoch: 4, state: 'open' });
    let isFollowed = false;
    const following = store.gatewaysFollowed(5, never).then((reports) => {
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

  once('waiting for gateways can be cancelled', async () => {
    const store = await activate(world.daemon());
    await world.report({ id: 'g3', epoch: 1, state: 'open' });
    const controller = new AbortController();
    const following = store.gatewaysFollowed(9, controller.signal);
    await world.pass(100);
    controller.abort();
    await assert.rejects(world.until(following), code('REGENT_STORE_UNREACHABLE'));
    await world.revokeGatewayLease('g3');
    await world.until(store.close());
  });

  once('a secret is created once, and concurrent callers get the same value', async () => {
    const store = await activate(world.daemon());
    let created = 0;
    const create = (): Promise<string> => Promise.resolve(`secret ${++created}`);
    const [one, other] = await world.until(Promise.all([store.secret('s', create), world.daemon().secret('s', create)]));
    assert.equal(one, other);
    assert.equal(await world.until(store.secret('s', create)), one);
    await world.until(store.close());
  });

  once('only the active daemon can replace a secret', async () => {
    const store = world.daemon();
    await assert.rejects(world.until(store.replaceSecret('s', 'another')), code('REGENT_DEPOSED'));
    await activate(store);
    await world.until(store.replaceSecret('s', 'another'));
    assert.equal(await world.until(world.daemon().secret('s', () => Promise.resolve('x'))), 'another');
    await world.until(store.close());
  });

  once('erasing closes the route and deletes the other state, but keeps the secrets', async () => {
    const store = await activate(world.daemon());
    const current = await world.until(store.readExposure());
    const open = opening(current, target);
    await world.until(store.replaceExposure(current, open));
    await world.until(store.saveIntent(intent('t9')));
    const secret = await world.until(store.secret('kept', () => Promise.resolve('x')));
    await world.until(store.erase());
    const loaded = await world.until(store.load());
    assert.deepEqual([loaded.frameworkId, loaded.intents, loaded.names], [null, [], []]);
    assert.deepEqual(loaded.exposure, closing(open));
    assert.equal(await world.until(store.secret('kept', () => Promise.resolve('y'))), secret);
    await world.until(store.close());
  });
}

async function simulated(): Promise<World> {
  const clock = new VirtualClock();
  const network = new Network(clock, new Random(1));
  const store = new SimStore(clock, network, { daemonLeaseMs: 5_000, intentDeleted: () => undefined });
  const leases = new Map<string, string>();
  let daemons = 0;
  return {
    daemon: () => store.port(`daemon-${++daemons}`),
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
    close: async () => undefined,
  };
}

async function real(): Promise<World> {
  const address = '127.60.1.1';
  const etcd: EtcdProcess = spawnEtcd('infra', address, ['--initial-cluster', `infra=http://${address}:2380`]);
  const endpoint = `http://${address}:2379`;
  const client = createEtcdJsonClient([endpoint]);
  await eventually(() => client.get('ready'));
  const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
  const leases = new Map<string, string>();
  return {
    daemon: () => createClusterStore({ endpoints: [endpoint], clusterName: 'contract', keyFile: join(folder, 'key'), leaseTtlSeconds: 2 }),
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
    close: async () => {
      await stopEtcdProcess(etcd);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

describe('the simulated store', () => cases(simulated));
describe('the store in a real etcd', { skip: noEtcd }, () => cases(real));

describe('a standby daemon', { skip: noEtcd }, () => {
  const address = '127.60.1.4';
  const endpoint = `http://${address}:2379`;
  const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
  const keyFile = join(folder, 'key');
  let etcd: EtcdProcess;
  before(async () => {
    etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=http://${address}:2380`]);
    await eventually(() => createEtcdJsonClient([endpoint]).get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });
  /** Starts a daemon in a child process, and waits until it is active. */
  const startActiveDaemon = async (t: TestContext, leaseTtlSeconds: number) => {
    const child = spawn(process.execPath, [join(import.meta.dirname, 'daemon-process.ts'), endpoint, keyFile, String(leaseTtlSeconds)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.after(() => child.kill('SIGKILL'));
    const output: string[] = [];
    child.stdout.setEncoding('utf8').on('data', (lines: string) => output.push(...lines.trimEnd().split('\n')));
    await once(child.stdout, 'data');
    return { child, output };
  };
  const standBy = async (): Promise<ClusterStore> => {
    const store = createClusterStore({ endpoints: [endpoint], clusterName: 'contract', keyFile, leaseTtlSeconds: 2 });
    await store.takeCharge({ signal: new AbortController().signal, onDeposed: () => undefined });
    return store;
  };

  test('takes over from a daemon that died on the same host, without waiting for its lease', async (t) => {
    const { child } = await startActiveDaemon(t, 3_600);
    const current = standBy();
    child.kill('SIGKILL');
    await (await current).close();
  });

  test('takes over from a frozen daemon, which does not act after it resumes', async (t) => {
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

describe('keys that another client deletes in a real etcd', { skip: noEtcd }, () => {
  const address = '127.60.1.2';
  const key = (name: string): string => `/regent/contract/${name}`;
  const client = createEtcdJsonClient([`http://${address}:2379`]);
  const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
  const daemon = async (): Promise<ClusterStore> => {
    const store = createClusterStore({
      endpoints: [`http://${address}:2379`],
      clusterName: 'contract',
      keyFile: join(folder, 'key'),
      leaseTtlSeconds: 1,
    });
    await store.takeCharge({ signal: new AbortController().signal, onDeposed: () => undefined });
    await store.load();
    return store;
  };
  let etcd: EtcdProcess;
  before(async () => {
    etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=http://${address}:2380`]);
    await eventually(() => client.get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });

  test('are restored within the lease, while those that the daemon deleted stay deleted', async () => {
    const store = await daemon();
    await store.saveFrameworkId('f');
    await store.saveIntent(intent('stays'));
    await store.saveIntent(intent('goes'));
    await store.deleteIntent('goes');
    await store.replaceExposure(initialRoute, closing(initialRoute));
    for (const name of ['framework-id', 'intents/stays', 'exposure']) await client.delete(key(name));
    await eventually(async () => {
      for (const name of ['framework-id', 'intents/stays', 'exposure']) assert.ok((await client.get(key(name))) !== null, name);
    }, 3_000);
    assert.equal(await client.get(key('intents/goes')), null);
    await store.close();
  });

  test('a deleted route does not restart the epochs, for its writer or for the next daemon', async () => {
    const store = await daemon();
    const current = await store.readExposure();
    const open = opening(current, target);
    await store.replaceExposure(current, open);
    await client.delete(key('exposure'));
    await store.replaceExposure(open, closing(open));
    assert.deepEqual(await store.readExposure(), closing(open));
    await store.close();
    await client.put(key('gateway/g'), JSON.stringify({ id: 'g', epoch: 7, state: 'open' } satisfies GatewayReport));
    await client.delete(key('exposure'));
    const next = await daemon();
    assert.deepEqual(await next.readExposure(), { epoch: 8, container: null });
    await next.close();
  });
});

describe('tampering with the keys in a real etcd', { skip: noEtcd }, () => {
  const address = '127.60.1.3';
  const key = (name: string): string => `/regent/contract/${name}`;
  const client = createEtcdJsonClient([`http://${address}:2379`]);
  const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
  let etcd: EtcdProcess;
  const make = (): ClusterStore =>
    createClusterStore({
      endpoints: [`http://${address}:2379`],
      clusterName: 'contract',
      keyFile: join(folder, 'key'),
      leaseTtlSeconds: 1,
    });
  interface Daemon {
    readonly store: ClusterStore;
    readonly deposed: string[];
    readonly restored: string[];
  }
  const daemon = async (): Promise<Daemon> => {
    const store = make();
    const deposed: string[] = [];
    const restored: string[] = [];
    await store.takeCharge({
      signal: new AbortController().signal,
      onDeposed: (why) => deposed.push(why),
      onRestored: (keys) => restored.push(...keys),
    });
    try {
      await store.load();
    } catch (error) {
      await store.close();
      throw error;
    }
    return { store, deposed, restored };
  };
  /** An active daemon that has stored a value under every kind of key. */
  const populatedDaemon = async (): Promise<Daemon> => {
    const created = await daemon();
    await created.store.saveFrameworkId('f');
    await created.store.saveIntent(intent('t'));
    await created.store.saveNames(['t', null, null]);
    const current = await created.store.readExposure();
    await created.store.replaceExposure(current, closing(current));
    assert.equal(await created.store.secret('token', () => Promise.resolve('secret')), 'secret');
    return created;
  };
  const everything = ['daemon', 'framework-id', 'intents/t', 'names', 'exposure', 'secrets/token'];
  before(async () => {
    etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=http://${address}:2380`]);
    await eventually(() => client.get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });

  for (const gone of [...everything.map((name) => [name]), everything, everything.filter((name) => name !== 'daemon')]) {
    test(`${gone.length === 1 ? gone[0] : `${gone.length} keys`} deleted: the daemon restores and reports them, and stays active`, async () => {
      const { store, deposed, restored } = await populatedDaemon();
      const before = await Promise.all(everything.map((name) => client.get(key(name))));
      for (const name of gone) await client.delete(key(name));
      await eventually(async () => {
        for (const name of gone) assert.ok(restored.includes(key(name)), `${name} is not told to be restored`);
      }, 5_000);
      const now = await Promise.all(everything.map((name) => client.get(key(name))));
      assert.deepEqual(
        now.map((current) => current?.value),
        before.map((current) => current?.value),
      );
      await store.saveIntent(intent('t'));
      assert.equal(await store.secret('token', () => Promise.resolve('another')), 'secret');
      assert.deepEqual(deposed, []);
      await store.close();
    });
  }

  test('a write succeeds before the deleted keys are restored', async () => {
    const { store, deposed } = await populatedDaemon();
    for (const name of everything) await client.delete(key(name));
    await store.saveIntent(intent('u'));
    await store.deleteIntent('u');
    assert.deepEqual(deposed, []);
    await store.close();
  });

  test('concurrent writes all succeed before the deleted keys are restored', async () => {
    const { store, deposed } = await populatedDaemon();
    for (const name of everything) await client.delete(key(name));
    await Promise.all(['u', 'v', 'w', 'x'].map((task) => store.saveIntent(intent(task))));
    for (const task of ['u', 'v', 'w', 'x']) await store.deleteIntent(task);
    assert.deepEqual(deposed, []);
    await store.close();
  });

  test('a daemon whose lock key was deleted is deposed at once if another daemon has written since', async () => {
    const first = await populatedDaemon();
    await client.delete(key('daemon'));
    await client.put(key('intents/strange'), JSON.stringify(intent('strange')));
    await assert.rejects(first.store.saveIntent(intent('u')), code('REGENT_DEPOSED'));
    assert.equal(first.deposed.length, 1);
    assert.match(first.deposed[0] ?? '', /\/regent\/contract\/daemon is gone/);
    await client.delete(key('intents/strange'));
    await first.store.close();
  });

  const tokenOf = (digit: string): Promise<string> => Promise.resolve(digit.repeat(64));
  const isCorruptSecretError =
    (name: string) =>
    (error: unknown): boolean => {
      assert.ok(error instanceof RegentError);
      assert.equal(error.code, 'REGENT_SECRET_SPOILT');
      assert.match(error.message, new RegExp(`the secret ${name} of contract .*${key(`secrets/${name}`)}`));
      assert.match(error.next ?? '', new RegExp(`etcdctl put ${key(`secrets/${name}`)}`));
      return true;
    };
  const forget = async (...names: readonly string[]): Promise<void> => {
    for (const name of names) await client.delete(key(`secrets/${name}`));
  };

  test('a secret that was copied over another is rejected by name', async () => {
    const store = make();
    await store.secret('jupyter-token', () => tokenOf('a'));
    await store.secret('jupyter-cookie', () => tokenOf('b'));
    await client.put(key('secrets/jupyter-token'), (await client.get(key('secrets/jupyter-cookie')))?.value ?? '');
    await assert.rejects(
      make().secret('jupyter-token', () => tokenOf('c')),
      isCorruptSecretError('jupyter-token'),
    );
    const sealed = (await client.get(key('secrets/jupyter-cookie')))?.value ?? '';
    for (const value of ['', 'rubbish', `${sealed.slice(0, -4)}AAA=`]) {
      await client.put(key('secrets/jupyter-cookie'), value);
      await assert.rejects(
        make().secret('jupyter-cookie', () => tokenOf('c')),
        isCorruptSecretError('jupyter-cookie'),
        value,
      );
    }
    await forget('jupyter-token', 'jupyter-cookie');
  });

  test("another cluster's secret of the same name is rejected", async () => {
    const options = { endpoints: [`http://${address}:2379`], keyFile: join(folder, 'key') };
    await createClusterStore({ ...options, clusterName: 'other' }).secret('jupyter-token', () => tokenOf('a'));
    await client.put(key('secrets/jupyter-token'), (await client.get('/regent/other/secrets/jupyter-token'))?.value ?? '');
    await assert.rejects(
      make().secret('jupyter-token', () => tokenOf('c')),
      isCorruptSecretError('jupyter-token'),
    );
    await forget('jupyter-token');
  });

  test('the active daemon restores a secret that another client replaced', async () => {
    const { store, restored } = await populatedDaemon();
    const before = (await client.get(key('secrets/token')))?.value;
    await store.secret('second', () => Promise.resolve('x'));
    await client.put(key('secrets/token'), (await client.get(key('secrets/second')))?.value ?? '');
    await eventually(async () => assert.ok(restored.includes(key('secrets/token'))), 5_000);
    assert.equal((await client.get(key('secrets/token')))?.value, before);
    await store.replaceSecret('token', 'secret');
    await store.close();
  });

  test('a new daemon does not restore the old value of a secret that its predecessor replaced', async () => {
    const standby = make();
    const { store } = await populatedDaemon();
    assert.equal(await standby.secret('token', () => Promise.resolve('x')), 'secret');
    await store.replaceSecret('token', 'newer');
    await store.close();
    const restored: string[] = [];
    await standby.takeCharge({
      signal: new AbortController().signal,
      onDeposed: () => undefined,
      onRestored: (keys) => restored.push(...keys),
    });
    await standby.load();
    await client.delete(key('secrets/token'));
    await eventually(async () => assert.ok(restored.includes(key('secrets/token'))), 5_000);
    assert.equal(await standby.secret('token', () => Promise.resolve('x')), 'newer');
    await standby.replaceSecret('token', 'secret');
    await standby.close();
  });

  describe('an unbound secret of an earlier release', () => {
    const oldKey = Buffer.alloc(32, 7);
    const keyFile = join(folder, 'old-key');
    const sealUnbound = (secret: string): string => {
      const nonce = Buffer.alloc(12, 1);
      const cipher = createCipheriv('aes-256-gcm', oldKey, nonce);
      const sealed = Buffer.concat([cipher.update(secret), cipher.final()]);
      return Buffer.concat([nonce, cipher.getAuthTag(), sealed]).toString('base64');
    };
    const open = (): ClusterStore => createClusterStore({ endpoints: [`http://${address}:2379`], clusterName: 'old', keyFile });
    const put = (name: string, value: string): Promise<unknown> => client.put(`/regent/old/secrets/${name}`, value);
    const token = 'a'.repeat(64);
    const cookie = 'b'.repeat(64);
    const never = (): Promise<string> => assert.fail('an existing secret was regenerated');
    beforeEach(async () => {
      writeFileSync(keyFile, oldKey, { mode: 0o600 });
      await put('jupyter-token', sealUnbound(token));
      await put('jupyter-cookie', sealUnbound(cookie));
    });

    test('is migrated on first use, after which unbound values are rejected', async () => {
      assert.deepEqual(await Promise.all([open().secret('jupyter-token', never), open().secret('jupyter-cookie', never)]), [token, cookie]);
      for (const name of ['jupyter-token', 'jupyter-cookie'])
        assert.match((await client.get(`/regent/old/secrets/${name}`))?.value ?? '', /^bound:/);
      await put('jupyter-token', sealUnbound(cookie));
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_SECRET_SPOILT'));
    });

    test('is read by a read-only store, which migrates and creates nothing', async () => {
      const store = createClusterStore({ endpoints: [`http://${address}:2379`], clusterName: 'old', keyFile, readOnly: true });
      const { keys } = await client.list('/regent/old/');
      assert.equal(await store.secret('jupyter-token', never), token);
      await assert.rejects(
        store.secret('new', () => Promise.resolve('x')),
        code('REGENT_NOT_UP'),
      );
      assert.deepEqual((await client.list('/regent/old/')).keys, keys);
      assert.deepEqual(readFileSync(keyFile), oldKey);
      rmSync(keyFile);
      await assert.rejects(store.secret('jupyter-token', never), code('REGENT_KEY_FILE'));
      assert.equal(existsSync(keyFile), false);
    });

    test('stays unchanged if the key file has a newer format', async () => {
      const newer = Buffer.concat([oldKey, Buffer.from('c')]);
      writeFileSync(keyFile, newer);
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_UNKNOWN_FORMAT'));
      assert.deepEqual(readFileSync(keyFile), newer);
    });

    test('stays unchanged if the store has a newer format', async (t) => {
      await client.put('/regent/old/format', '3');
      t.after(() => client.delete('/regent/old/format'));
      const { keys } = await client.list('/regent/old/');
      const refused = code('REGENT_UNKNOWN_FORMAT');
      await assert.rejects(open().secret('jupyter-token', never), refused);
      await assert.rejects(open().load(), refused);
      await assert.rejects(open().takeCharge({ signal: t.signal, onDeposed: () => undefined }), refused);
      await assert.rejects(forgetContainers([`http://${address}:2379`], 'old', keyFile, false), refused);
      assert.deepEqual((await client.list('/regent/old/')).keys, keys);
      assert.deepEqual(readFileSync(keyFile), oldKey);
    });

    test('is rejected if it has the wrong format for its name', async () => {
      await put('jupyter-token', sealUnbound('{"privateKey":"-----BEGIN OPENSSH PRIVATE KEY-----"}'));
      await assert.rejects(open().secret('jupyter-cookie', never), code('REGENT_SECRET_SPOILT'));
    });

    test('is reported as a key file error, not as corruption, if the key is wrong', async () => {
      writeFileSync(keyFile, Buffer.alloc(32, 8), { mode: 0o600 });
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_KEY_FILE'));
      writeFileSync(keyFile, oldKey, { mode: 0o600 });
      assert.equal(await open().secret('jupyter-token', never), token);
      writeFileSync(keyFile, Buffer.alloc(32, 8), { mode: 0o600 });
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_KEY_FILE'));
    });
  });

  const invalidValues = ['', 'rubbish', '7', '{}', '[7]', 'null'];
  for (const name of ['framework-id', 'intents/t', 'names', 'exposure']) {
    test(`the active daemon ignores and restores a corrupted ${name}`, async () => {
      for (const value of invalidValues.filter((text) => name !== 'framework-id' || text !== 'null')) {
        const { store, restored } = await populatedDaemon();
        const before = await client.get(key(name));
        const exposure = await store.readExposure();
        await client.put(key(name), value);
        assert.deepEqual(await store.readExposure(), exposure);
        await eventually(async () => {
          assert.ok(restored.includes(key(name)));
        }, 5_000);
        assert.equal((await client.get(key(name)))?.value, before?.value);
        await store.close();
      }
    });

    test(`a starting daemon rejects a corrupted ${name}, and names its key and the remedy`, async () => {
      const { store } = await populatedDaemon();
      const before = await client.get(key(name));
      await store.close();
      for (const value of invalidValues.filter((text) => name !== 'framework-id' || text !== 'null')) {
        await client.put(key(name), value);
        await assert.rejects(daemon(), (error: unknown) => {
          assert.ok(error instanceof RegentError);
          assert.equal(error.code, 'REGENT_STORE_CORRUPT');
          assert.match(error.message, new RegExp(key(name)));
          assert.match(error.next ?? '', new RegExp(`etcdctl put ${key(name)}`));
          return true;
        });
      }
      await client.put(key(name), before?.value ?? '');
    });
  }

  const forged = JSON.stringify({ epoch: 9_999, container: 'strange', address: '10.0.0.66', port: 8888 });

  test('the active daemon ignores and restores a forged or replayed route', async () => {
    const { store, restored } = await populatedDaemon();
    const past = (await client.get(key('exposure')))?.value ?? '';
    const former = await store.readExposure();
    await store.replaceExposure(former, closing(former));
    const current = await client.get(key('exposure'));
    for (const value of [forged, past]) {
      restored.length = 0;
      await client.put(key('exposure'), value);
      assert.deepEqual(await store.readExposure(), closing(former));
      await eventually(async () => {
        assert.ok(restored.includes(key('exposure')));
      }, 5_000);
      assert.equal((await client.get(key('exposure')))?.value, current?.value);
    }
    await store.close();
  });

  test('a route forged while no daemon was active is closed above every epoch that a gateway reported', async () => {
    const { store } = await populatedDaemon();
    await store.close();
    await client.put(key('gateway/g'), JSON.stringify({ id: 'g', epoch: 70, state: 'open' } satisfies GatewayReport));
    await client.put(key('exposure'), forged);
    const next = await daemon();
    assert.deepEqual(await next.store.readExposure(), { epoch: 71, container: null });
    await next.store.close();
    await client.delete(key('gateway/g'));
    await client.put(key('exposure'), forged);
    const last = await daemon();
    assert.deepEqual(await last.store.readExposure(), initialRoute);
    await last.store.replaceExposure(initialRoute, closing(initialRoute));
    assert.deepEqual(await last.store.readExposure(), closing(initialRoute));
    await last.store.close();
  });

  test('a daemon refuses to load recorded containers without the framework id', async () => {
    const { store } = await populatedDaemon();
    await store.close();
    await client.delete(key('framework-id'));
    await assert.rejects(daemon(), (error: unknown) => error instanceof RegentError && error.code === 'REGENT_STORE_CORRUPT');
    await client.put(key('framework-id'), '"f"');
  });

  test('a corrupt lock key blocks the takeover until it is deleted', async () => {
    await client.put(key('daemon'), 'rubbish');
    await assert.rejects(daemon(), code('REGENT_STORE_CORRUPT'));
    await client.delete(key('daemon'));
    await (await daemon()).store.close();
  });
});
