/**
 * Contract tests of `NodeShell`. The same cases run against the adapter with a real container of the node image (sshd, etcd and Jupyter),
 * and against the simulated containers. For the real one, this file runs itself again in a new network namespace, so that sshd can listen
 * on the standard port.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { etcdLimits } from '../../../src/domain/etcd/etcd-limits.ts';
import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../../src/adapters/ssh/node-shell.ts';
import { initialCluster } from '../../../src/domain/etcd/membership.ts';
import { servingLeaseKey } from '../../../src/domain/jupyter/serving-lease.ts';
import type { EtcdStart, NodeEvent, NodeShell } from '../../../src/ports/node-shell.ts';
import { SimContainers } from '../../../src/sim/containers.ts';
import { SimEtcd } from '../../../src/sim/etcd.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';
import { noNode, NodeRoot, type RealNode } from './real-node.ts';
import { pass, passUntil } from './virtual-time.ts';
import { rerunInNamespace, isInNamespace } from '../namespace.ts';

/** One address, and the container that currently has it, if any. */
interface World {
  readonly address: string;
  /** Creates a new daemon's shell. */
  daemon(): NodeShell;
  start(taskId: string): void;
  kill(): Promise<void>;
  hosts(): string;
  etcdRuns(): boolean;
  /** Freezes etcd, so that it ignores a request to stop. */
  freezeEtcd(): void;
  resumeEtcd(): void;
  /** The id of the member's etcd cluster, which must have a quorum. */
  clusterId(): string;
  /** Adds a voter that never starts, which only the real etcd allows. */
  loseQuorum?(): void;
  putIntoEtcd(key: string, value: string): void;
  readEtcd(key: string): string;
  /** While broken, etcd exits as soon as it is started. */
  breakEtcd(isBroken: boolean): void;
  /** While enabled, another process restarts etcd whenever it is down, as the health check does. */
  keepEtcdUp(isKept: boolean): void;
  /** Grants this container the serving lease. Rejects while etcd is unavailable. */
  grantServingLease(): Promise<void>;
  /** Whether a standby Jupyter has loaded. */
  hasStandby(): boolean;
  /** Whether a Jupyter process runs, even if it is still loading. */
  hasJupyter(): boolean;
  /** Sends SIGKILL to Jupyter. The container keeps running. */
  killJupyter(): void;
  /** Simulates a Jupyter that fails to start. */
  breakJupyter(): void;
  /** Denies Jupyter's account access to the share. */
  closeStorage(): void;
  openStorage(): void;
  loseStorage(): void;
  /** Corrupts the installed credentials. */
  corruptCredentials(): void;
  hasValidCredentials(): boolean;
  /** Creates a probe file of this age, as if its container had died during the probe. */
  leaveProbe(ageMs: number): Promise<void>;
  probesLeft(): number;
  until<T>(promise: Promise<T>): Promise<T>;
  pass(ms: number): Promise<void>;
  close(): Promise<void>;
}

const taskId = 'contract-s0-g1-i1';
const code =
  (wanted: string) =>
  (error: unknown): boolean =>
    (error as { code?: unknown }).code === wanted;

function cases(makeWorld: () => Promise<World>): void {
  let world: World;
  let shell: NodeShell;
  let fingerprint = '';
  const events: NodeEvent[] = [];
  let watching: { stop(): void } | undefined;
  const never = new AbortController().signal;
  const node = (): { taskId: string; address: string } => ({ taskId, address: world.address });
  const first = { expectedFingerprint: null, keepsJupyter: true } as const;
  before(async () => {
    world = await makeWorld();
    shell = world.daemon();
  });
  after(() => world.close());
  const waitFor = async (what: string, holds: () => boolean | Promise<boolean>): Promise<void> => {
    for (let leftMs = 20_000; !(await holds()); leftMs -= 50) {
      assert.ok(leftMs > 0, `${what}: ${JSON.stringify(events)}`);
      await world.pass(50);
    }
  };
  const isStandbyReady = (): Promise<boolean> => world.until(shell.isStandbyReady(node(), never));
  const probeJupyter = (): Promise<string> => world.until(shell.probeJupyter(node(), never));

  test('an address without a container is unreachable, and provisioning can be cancelled', async () => {
    await assert.rejects(world.until(shell.writeHosts(node(), 'x', never)), code('REGENT_NODE_UNREACHABLE'));
    const controller = new AbortController();
    const waiting = shell.provision(node(), first, controller.signal);
    waiting.catch(() => undefined);
    await world.pass(200);
    controller.abort();
    await assert.rejects(world.until(waiting), code('REGENT_NODE_UNREACHABLE'));
  });

  test('provisioning waits for sshd, and pins its host key', async () => {
    const waiting = shell.provision(node(), first, never);
    await world.pass(100);
    world.start(taskId);
    fingerprint = (await world.until(waiting)).hostKeyFingerprint;
    assert.match(fingerprint, /^SHA256:/);
    assert.deepEqual(await world.until(shell.provision(node(), { ...first, expectedFingerprint: fingerprint }, never)), {
      hostKeyFingerprint: fingerprint,
    });
  });

  test('writing the hosts table replaces it, and is idempotent', async () => {
    const table = `127.0.0.1 localhost\n${world.address} contract-0\n`;
    await world.until(shell.writeHosts(node(), `${table}10.0.0.9 contract-1\n`, never));
    await world.until(shell.writeHosts(node(), table, never));
    await world.until(shell.writeHosts(node(), table, never));
    assert.equal(world.hosts(), table);
  });

  test('starting etcd is idempotent', async () => {
    const start: EtcdStart = {
      name: taskId,
      initialCluster: initialCluster([node()]),
      initialClusterState: 'new',
      clusterToken: 'contract',
      heartbeatMs: 50,
      electionMs: 500,
      limits: etcdLimits(512),
    };
    await world.until(shell.startEtcd(node(), start, never));
    await world.until(shell.startEtcd(node(), start, never));
    await waitFor('etcd runs', () => world.etcdRuns());
    await waitFor('its Jupyter may serve', () =>
      world.until(world.grantServingLease()).then(
        () => true,
        () => false,
      ),
    );
  });

  test('a new cluster can be forced from a frozen etcd, and its container survives', async () => {
    world.freezeEtcd();
    await world.until(shell.rebuildEtcd(node(), null, never));
    await waitFor('etcd runs', () => world.etcdRuns());
    assert.deepEqual(events, []);
  });

  test('a new cluster can be forced while another process keeps restarting etcd', async () => {
    world.keepEtcdUp(true);
    try {
      for (let time = 1; time <= 3; time += 1) {
        world.loseQuorum?.();
        await world.until(shell.rebuildEtcd(node(), null, AbortSignal.timeout(20_000)));
      }
    } finally {
      world.keepEtcdUp(false);
    }
    assert.deepEqual(events, []);
  });

  test('overlapping and late requests force one new cluster, until that loses its quorum too', async () => {
    const force = (): Promise<string> => shell.rebuildEtcd(node(), null, never);
    world.loseQuorum?.();
    // Each recovery raises the revision.
    const [first, second] = await world.until(Promise.all([force(), force()]));
    assert.equal(second, first);
    assert.equal(await world.until(force()), first);
    if (world.loseQuorum === undefined) return;
    world.loseQuorum();
    assert.ok(BigInt(await world.until(force())) > BigInt(first));
  });

  test('a late request leaves the new cluster alone, even if its member does not respond', async () => {
    const left = world.clusterId();
    world.loseQuorum?.();
    const revision = await world.until(shell.rebuildEtcd(node(), left, never));
    const forced = world.clusterId();
    world.freezeEtcd();
    assert.equal(await world.until(shell.rebuildEtcd(node(), left, never)), revision);
    world.resumeEtcd();
    assert.equal(world.clusterId(), forced);
    if (world.loseQuorum === undefined) return;
    world.loseQuorum();
    await world.until(shell.rebuildEtcd(node(), forced, never));
    assert.notEqual(world.clusterId(), forced);
  });

  test('a container survives a failure to force a new cluster, and the next attempt succeeds', async () => {
    world.loseQuorum?.();
    world.breakEtcd(true);
    await world.until(
      shell.rebuildEtcd(node(), null, never).then(
        () => undefined,
        () => undefined,
      ),
    );
    if (world.loseQuorum !== undefined) {
      const hasFailed = async (): Promise<boolean> => (await world.daemon().probeEtcd(node(), never)) === 'failed';
      await waitFor('a new daemon sees the failure', hasFailed);
      // If the health check started etcd, the next exit would end the container, which holds the only copy.
      await assert.rejects(shell.checkHealth(node(), { mayServe: true }, never), /etcd did not run/);
      await world.pass(3_000);
      assert.equal(await hasFailed(), true);
    }
    world.breakEtcd(false);
    await Promise.all([shell, world.daemon()].map((each) => world.until(each.rebuildEtcd(node(), null, never))));
    await waitFor('etcd runs', () => world.etcdRuns());
    assert.equal(await world.until(shell.probeEtcd(node(), never)), 'present');
  });

  test('an etcd snapshot is stored on the share, and restored by its name', async () => {
    const [saved] = await world.until(shell.saveSnapshot(node(), { isUndo: false }, never));
    assert.ok(saved !== undefined);
    assert.deepEqual(await world.until(world.daemon().listSnapshots(node(), never)), [saved]);
    world.putIntoEtcd('/later', 'x');
    await world.until(shell.restoreSnapshot(node(), saved.file, never));
    assert.equal(world.readEtcd('/later'), '');
    await assert.rejects(world.until(shell.restoreSnapshot(node(), 'another', never)), code('REGENT_NODE_FAILED'));
  });

  test('starting and stopping Jupyter take effect, and are idempotent', async () => {
    watching = shell.watch(node(), (event) => event.kind !== 'kernels' && events.push(event));
    assert.equal(await probeJupyter(), 'down');
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.startJupyter(node(), never));
    assert.equal(await probeJupyter(), 'responsive');
    await world.until(shell.stopJupyter(node(), never));
    assert.equal(await probeJupyter(), 'down');
    await world.until(shell.stopJupyter(node(), never));
    await waitFor('the requested stop is reported as wanted', () =>
      events.some((event) => event.kind === 'died' && event.service === 'jupyter' && event.isRequested),
    );
  });

  test('provisioning and the health check stop Jupyter only if it may not serve', async () => {
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.provision(node(), { expectedFingerprint: fingerprint, keepsJupyter: true }, never));
    await world.until(shell.checkHealth(node(), { mayServe: true }, never));
    assert.equal(await probeJupyter(), 'responsive');
    await world.until(shell.checkHealth(node(), { mayServe: false }, never));
    await waitFor('the health check stops Jupyter', async () => (await probeJupyter()) === 'down');
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.provision(node(), { expectedFingerprint: fingerprint, keepsJupyter: false }, never));
    await waitFor('provisioning stops Jupyter', async () => (await probeJupyter()) === 'down');
  });

  test('a standby Jupyter answers no requests until the daemon tells it to serve', async () => {
    await world.until(shell.checkHealth(node(), { mayServe: false }, never));
    await waitFor('a standby has loaded', () => world.hasStandby());
    assert.equal(await probeJupyter(), 'down');
    await waitFor('it is reported as ready', isStandbyReady);
    await world.until(shell.startJupyter(node(), never));
    assert.deepEqual([await probeJupyter(), await isStandbyReady()], ['responsive', false]);
    await world.until(shell.stopJupyter(node(), never));
    assert.deepEqual([await probeJupyter(), await isStandbyReady()], ['down', false]);
  });

  test('a cancelled command to serve is not executed', async () => {
    const controller = new AbortController();
    const waiting = shell.startJupyter(node(), controller.signal);
    waiting.catch(() => undefined);
    await waitFor('Jupyter has started', () => world.hasJupyter());
    controller.abort();
    await assert.rejects(world.until(waiting));
    await waitFor('Jupyter has loaded', () => world.hasStandby());
    assert.equal(await probeJupyter(), 'down');
  });

  test('a Jupyter that dies is reported, and stays down', async () => {
    await world.until(shell.startJupyter(node(), never));
    events.length = 0;
    world.killJupyter();
    await waitFor('its death is reported', () => events.length > 0);
    assert.deepEqual(events, [{ kind: 'died', service: 'jupyter', isRequested: false }]);
    assert.equal(await probeJupyter(), 'down');
  });

  test('the health check repairs corrupted credentials', async () => {
    assert.ok(world.hasValidCredentials());
    world.corruptCredentials();
    assert.ok(!world.hasValidCredentials());
    await world.until(shell.checkHealth(node(), { mayServe: false }, never));
    assert.ok(world.hasValidCredentials());
  });

  test('a Jupyter that loaded a corrupt configuration is restarted', async () => {
    await world.until(shell.stopJupyter(node(), never));
    world.corruptCredentials();
    await world.until(shell.startJupyter(node(), never));
    assert.equal(await probeJupyter(), 'responsive');
    await world.until(shell.stopJupyter(node(), never));
  });

  test('a folder has only its latest marker, and its probes until they are removed', async () => {
    const read = (marker: string | null): Promise<string> => world.until(shell.readMarker(node(), { marker, prepares: true }, never));
    const earlier = await world.until(shell.writeMarker(node(), never));
    const marker = await world.until(shell.writeMarker(node(), never));
    assert.deepEqual([await read(null), await read(earlier), await read(marker)], ['absent', 'absent', 'present']);
    const probe = (await world.until(shell.writeProbe(node(), never))) ?? assert.fail('the folder is not writable');
    const find = (): Promise<unknown> => world.until(shell.findProbes(node(), [probe, `${probe}-other`], never));
    assert.deepEqual(await find(), { found: [probe], hasNotebooks: true });
    await world.until(shell.removeProbes(node(), never));
    assert.deepEqual(await find(), { found: [], hasNotebooks: true });
  });

  test('a storage probe removes its own file and stale ones, but not recent ones', async () => {
    await world.leaveProbe(120_000);
    assert.equal(world.probesLeft(), 1);
    await world.until(shell.probeStorage(node(), never));
    assert.equal(world.probesLeft(), 0);
    // A recent file may belong to another container's probe in progress.
    await world.leaveProbe(0);
    await world.until(world.daemon().probeStorage(node(), never));
    assert.equal(world.probesLeft(), 1);
  });

  test("a failed start is explained by Jupyter's log, or by the storage if its user cannot access that", async () => {
    world.breakJupyter();
    const explanation = await world.until(shell.diagnoseJupyter(node(), never));
    assert.deepEqual([explanation.isStorage, /jupyterlab/.test(explanation.reason)], [false, true], explanation.reason);
    world.closeStorage();
    await assert.rejects(
      world.until(shell.probeStorage(node(), never)),
      code('REGENT_NODE_FAILED'),
      "the probe must run as Jupyter's user, not as root",
    );
    const closed = await world.until(shell.diagnoseJupyter(node(), never));
    assert.equal(closed.isStorage, true);
    assert.notEqual(closed.reason, '');
    world.openStorage();
  });

  test('the probe detects missing storage', async () => {
    await world.until(shell.probeStorage(node(), never));
    world.loseStorage();
    await assert.rejects(world.until(shell.probeStorage(node(), never)), code('REGENT_NODE_FAILED'));
  });

  test('provisioning refuses a host key that differs from the pinned one', async () => {
    const other = world.daemon();
    await assert.rejects(
      world.until(other.provision(node(), { ...first, expectedFingerprint: 'SHA256:another' }, never)),
      code('REGENT_HOST_KEY_CHANGED'),
    );
    await other.close();
  });

  test("a dead container is unreachable, and its watcher reports etcd's death before the disconnection", async () => {
    events.length = 0;
    await world.kill();
    await assert.rejects(world.until(shell.writeHosts(node(), 'x', never)), code('REGENT_NODE_UNREACHABLE'));
    await waitFor('the connection is lost', () => events.some(({ kind }) => kind === 'disconnected'));
    assert.deepEqual(events[0], { kind: 'died', service: 'etcd', isRequested: false });
    assert.equal(events.length, 2);
    watching?.stop();
  });

  test('a successor at the same address is not mistaken for the dead container, with or without a pinned key', async () => {
    const successor = { taskId: 'contract-s0-g1-i2', address: world.address };
    world.start(successor.taskId);
    let refused: unknown = null;
    await waitFor('sshd answers', () =>
      world.until(shell.writeHosts(node(), 'x', never)).then(
        () => true,
        (error: unknown) => (code('REGENT_NODE_UNREACHABLE')(error) ? false : ((refused = error), true)),
      ),
    );
    assert.ok(code('REGENT_HOST_KEY_CHANGED')(refused), String(refused));
    shell.forget(node());
    await assert.rejects(world.until(shell.provision(node(), first, never)), code('REGENT_HOST_KEY_CHANGED'));
    assert.equal(world.hasValidCredentials(), false);
    const { hostKeyFingerprint } = await world.until(shell.provision(successor, first, never));
    assert.notEqual(hostKeyFingerprint, fingerprint);
    assert.equal(world.hasValidCredentials(), true);
  });
}

async function simulated(): Promise<World> {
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
  const containers = new SimContainers(clock, random, network, etcd, {
    jupyterStarted: () => undefined,
    strayEnded: () => undefined,
    hostsWritten: () => undefined,
  });
  containers.share.addAgent('agent1');
  let daemons = 0;
  let current = '';
  return {
    address: '10.60.0.1',
    daemon: () => containers.shell(`daemon-${++daemons}`),
    start: (id) => {
      current = id;
      assert.equal(containers.run(current, 'agent1').address, '10.60.0.1');
    },
    kill: async () => void containers.kill(current),
    hosts: () => containers.all.get(current)?.hosts ?? '',
    etcdRuns: () => etcd.runs(current),
    freezeEtcd: () => undefined,
    resumeEtcd: () => undefined,
    clusterId: () => etcd.clusterIdOf(current) ?? assert.fail('etcd does not run'),
    breakEtcd: () => undefined,
    keepEtcdUp: () => undefined,
    putIntoEtcd: () => undefined,
    readEtcd: () => '',
    grantServingLease: async () => {
      const endpoints = [{ taskId: current, address: '10.60.0.1' }];
      const { revision } = await etcd.port('daemon').readLease(endpoints);
      await etcd.port('daemon').grantLease(endpoints, current, revision);
    },
    hasStandby: () => containers.all.get(current)?.jupyter === 'warm',
    hasJupyter: () => containers.all.get(current)?.jupyter !== 'down',
    killJupyter: () => containers.killJupyter(current),
    leaveProbe: async (ageMs) => {
      await containers.share.write('agent1', `.probe-${ageMs}`, 'probe');
      await pass(clock, ageMs);
    },
    probesLeft: () => containers.share.probesLeft().length,
    breakJupyter: () => (containers.brokenJupyter = 'everywhere'),
    closeStorage: () => (containers.share.isAway = true),
    openStorage: () => (containers.share.isAway = false),
    loseStorage: () => (containers.share.isAway = true),
    corruptCredentials: () => containers.spoilTrust(current),
    hasValidCredentials: () => containers.all.get(current)?.trusted === true,
    until: (promise) => passUntil(clock, promise),
    pass: (ms) => pass(clock, ms),
    close: async () => undefined,
  };
}

async function real(): Promise<World> {
  const root = new NodeRoot();
  const authority = await openAuthority('contract', memorySecrets());
  const etcdAuthority = await openEtcdAuthority('contract', memorySecrets());
  const shells: NodeShell[] = [];
  let running: RealNode | null = null;
  const inside = (command: string): string => running?.inside(command) ?? '';
  return {
    address: '127.61.0.1',
    daemon: () => {
      const shell = createNodeShell({
        clusterName: 'contract',
        names: () => [],
        authority,
        etcdAuthority,
        jupyterToken: 'token',
        cookieSecret: 'cookie',
        snapshotKey: 'a key',
        standby: 'warm',
      });
      shells.push(shell);
      return shell;
    },
    start: (id) => (running = root.start(authority.daemonKeys[0]?.publicKey ?? '', id)),
    async kill() {
      const ended = running?.end();
      // On a busy machine, a killed etcd can keep its port for longer than the watcher waits. Blocking delays the watcher as well.
      execFileSync('sh', ['-c', 'while ss -Hltn sport = :2379 | grep -q .; do sleep 0.01; done'], { timeout: 60_000 });
      await ended;
    },
    hosts: () => inside('cat /etc/hosts'),
    freezeEtcd: () => void inside('sv pause etcd'),
    resumeEtcd: () => void inside('sv cont etcd'),
    clusterId: () => /"ClusterID" : (\d+)/.exec(inside('etcdctl get /absent -w fields'))?.[1] ?? assert.fail('no cluster id'),
    loseQuorum: () => void inside('etcdctl member add absent --peer-urls=https://127.0.0.1:1'),
    putIntoEtcd: (key, value) => void inside(`etcdctl put ${key} ${value}`),
    readEtcd: (key) => inside(`etcdctl get ${key} --print-value-only`),
    breakEtcd: (isBroken) => void inside(`chmod ${isBroken ? '644' : '755'} /usr/bin/etcd`),
    keepEtcdUp: (isKept) =>
      void inside(
        isKept
          ? 'touch /run/kept; (while [ -e /run/kept ]; do sv status etcd | grep -q ^run: || sv up etcd; done) >/dev/null 2>&1 &'
          : 'rm /run/kept',
      ),
    etcdRuns: () => inside('/usr/local/bin/etcdctl endpoint status 2>/dev/null || true') !== '',
    grantServingLease: async () => void inside(`/usr/local/bin/etcdctl put ${servingLeaseKey} ${taskId} >/dev/null`),
    hasJupyter: () => inside('sv status jupyter; true').startsWith('run:'),
    hasStandby: () =>
      inside('cd /run/regent/jupyter; stat -c %a control; echo look | socat -t 0.3 - UNIX:control 2>&1; true') === '600\nwarm\n',
    killJupyter: () => void inside('kill -9 $(cat /etc/service/jupyter/supervise/pid)'),
    corruptCredentials: () =>
      void inside(
        'echo garbage > /etc/ssh/regent_user_ca.pub; : > /etc/ssh/ssh_known_hosts; rm /etc/ssh/ssh_user_root-cert.pub; ' +
          'sed -i s/8888/8889/ /etc/regent/jupyter_server_config.json',
      ),
    hasValidCredentials: () =>
      inside(
        'grep -c ^ecdsa-sha2-nistp256 /etc/ssh/regent_user_ca.pub; grep -c ^@cert-authority /etc/ssh/ssh_known_hosts; ' +
          'grep -c ^ssh /etc/ssh/ssh_user_root-cert.pub; grep -c 8888 /etc/regent/jupyter_server_config.json; true',
      )
        .split('\n')
        .filter((line) => line === '1').length === 4,
    leaveProbe: async (ageMs) => void inside(`touch -d '-${ageMs / 1_000} seconds' /mnt/regent/share/notebooks/.probe-${ageMs}`),
    probesLeft: () => Number(inside('ls -A /mnt/regent/share/notebooks | grep -c ^.probe- || true')),
    breakJupyter: () => void inside('echo "ModuleNotFoundError: No module named \'jupyterlab\'" >> /run/regent/jupyter-log/current'),
    closeStorage: () => void inside('chown root /mnt/regent/share/notebooks && chmod 700 /mnt/regent/share/notebooks'),
    openStorage: () => void inside('chown regent /mnt/regent/share/notebooks && chmod 755 /mnt/regent/share/notebooks'),
    loseStorage: () => void inside('mv /mnt/regent/share /mnt/regent/away'),
    until: (promise) => promise,
    pass: (ms) => pause(ms),
    close: async () => {
      await Promise.all(shells.map((shell) => shell.close()));
      await running?.end();
      await root.remove();
    },
  };
}

if (isInNamespace) {
  describe('the SSH shell with a real container', () => cases(real));
} else {
  describe('the simulated shell', () => cases(simulated));
  test('the SSH shell with a real container', { skip: noNode }, (t) => rerunInNamespace(t, import.meta.filename));
}
