/**
 * What `NodeShell` promises, tried on the adapter with a real container of the node image – its sshd, its etcd, its Jupyter – and on
 * the simulated containers: the same cases. The real one gets a network of its own, so that its sshd has the port that adapters
 * know: this file runs itself once more in there.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { etcdLimits } from '../../../src/domain/etcd-limits.ts';
import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../../src/adapters/ssh/node-shell.ts';
import { initialCluster } from '../../../src/domain/membership.ts';
import { rightKey } from '../../../src/domain/right-to-serve.ts';
import type { EtcdStart, NodeEvent, NodeShell } from '../../../src/ports/node-shell.ts';
import { SimContainers } from '../../../src/sim/containers.ts';
import { SimEtcd } from '../../../src/sim/etcd.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { memorySecrets } from '../../memory-secrets.ts';
import { noNode, NodeRoot, type RealNode } from './real-node.ts';
import { pass, passUntil } from './virtual-time.ts';
import { againInOwnNetwork, isInOwnNetwork } from '../own-network.ts';

/** One address, and the container that has it, if one does. */
interface World {
  readonly address: string;
  /** The port as a new daemon has it. */
  daemon(): NodeShell;
  start(taskId: string): void;
  end(): Promise<void>;
  hosts(): string;
  etcdRuns(): boolean;
  /** etcd stands still, and does not end when it is asked to. */
  hangEtcd(): void;
  putIntoEtcd(key: string, value: string): void;
  readEtcd(key: string): string;
  /** From now on etcd ends as soon as it is started; or it runs again. */
  breakEtcd(isBroken: boolean): void;
  /** Other hands start etcd as soon as it is down, as a look at the container does; or they have stopped doing so. */
  keepEtcdUp(isKept: boolean): void;
  /** etcd writes down that this container's Jupyter may serve; rejects while it cannot. */
  letServe(): Promise<void>;
  /** A Jupyter is built and waits. */
  standsBy(): boolean;
  /** Whether a Jupyter runs there, built or not. */
  hasJupyter(): boolean;
  /** SIGKILL to Jupyter, its container lives on. */
  killJupyter(): void;
  /** From now on Jupyter starts nowhere. */
  breakJupyter(): void;
  /** The account that runs Jupyter cannot use it. */
  closeStorage(): void;
  openStorage(): void;
  loseStorage(): void;
  /** Other hands change what was installed for logins. */
  spoilTrust(): void;
  trusts(): boolean;
  /** A file that a probe left in the storage so long ago, because its container died. */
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
  const once = (title: string, run: () => Promise<void>): void => void test(title, run);
  const soon = async (what: string, holds: () => boolean | Promise<boolean>): Promise<void> => {
    for (let leftMs = 20_000; !(await holds()); leftMs -= 50) {
      assert.ok(leftMs > 0, `${what}: ${JSON.stringify(events)}`);
      await world.pass(50);
    }
  };
  const look = (): Promise<string> => world.until(shell.lookAtJupyter(node(), never));

  once('an address without a container is unreachable, and first contact can be cancelled', async () => {
    await assert.rejects(world.until(shell.writeHosts(node(), 'x', never)), code('REGENT_NODE_UNREACHABLE'));
    const controller = new AbortController();
    const waiting = shell.provision(node(), first, controller.signal);
    waiting.catch(() => undefined);
    await world.pass(200);
    controller.abort();
    await assert.rejects(world.until(waiting), code('REGENT_NODE_UNREACHABLE'));
  });

  once('first contact waits until sshd answers, and pins its host key', async () => {
    const waiting = shell.provision(node(), first, never);
    await world.pass(100);
    world.start(taskId);
    fingerprint = (await world.until(waiting)).hostKeyFingerprint;
    assert.match(fingerprint, /^SHA256:/);
    assert.deepEqual(await world.until(shell.provision(node(), { ...first, expectedFingerprint: fingerprint }, never)), {
      hostKeyFingerprint: fingerprint,
    });
  });

  once('a hosts table is written whole, and twice is as good as once', async () => {
    const table = `127.0.0.1 localhost\n${world.address} contract-0\n`;
    await world.until(shell.writeHosts(node(), `${table}10.0.0.9 contract-1\n`, never));
    await world.until(shell.writeHosts(node(), table, never));
    await world.until(shell.writeHosts(node(), table, never));
    assert.equal(world.hosts(), table);
  });

  once('etcd that was started runs, and is left alone when it is started again', async () => {
    const start: EtcdStart = {
      name: taskId,
      initialCluster: initialCluster([node()]),
      initialClusterState: 'new',
      clusterToken: 'contract',
      heartbeatMs: 50,
      electionMs: 500,
      fsync: false,
      limits: etcdLimits(512),
    };
    await world.until(shell.startEtcd(node(), start, never));
    await world.until(shell.startEtcd(node(), start, never));
    await soon('etcd runs', () => world.etcdRuns());
    await soon('its Jupyter may serve', () =>
      world.until(world.letServe()).then(
        () => true,
        () => false,
      ),
    );
  });

  once('etcd that hangs is made the only member all the same, and its container lives on', async () => {
    world.hangEtcd();
    await world.until(shell.rebuildEtcd(node(), never));
    await soon('etcd runs', () => world.etcdRuns());
    assert.deepEqual(events, []);
  });

  once('etcd that other hands start meanwhile becomes the only member all the same', async () => {
    world.keepEtcdUp(true);
    try {
      for (let time = 1; time <= 3; time += 1) await world.until(shell.rebuildEtcd(node(), AbortSignal.timeout(20_000)));
    } finally {
      world.keepEtcdUp(false);
    }
    assert.deepEqual(events, []);
  });

  once('etcd that does not start as the only member does not take its container along, and starts at the next try', async () => {
    world.breakEtcd(true);
    await world.until(
      shell.rebuildEtcd(node(), never).then(
        () => undefined,
        () => undefined,
      ),
    );
    world.breakEtcd(false);
    await Promise.all([shell, world.daemon()].map((each) => world.until(each.rebuildEtcd(node(), never))));
    await soon('etcd runs', () => world.etcdRuns());
  });

  once('a snapshot of etcd is kept in the storage, and restored by its name alone', async () => {
    const [saved] = await world.until(shell.saveSnapshot(node(), { isUndo: false }, never));
    assert.ok(saved !== undefined);
    assert.deepEqual(await world.until(world.daemon().listSnapshots(node(), never)), [saved]);
    world.putIntoEtcd('/later', 'x');
    await world.until(shell.restoreSnapshot(node(), saved.file, never));
    assert.equal(world.readEtcd('/later'), '');
    await assert.rejects(world.until(shell.restoreSnapshot(node(), 'another', never)), code('REGENT_NODE_FAILED'));
  });

  once('Jupyter answers once it was started, is down once it was ended, and either may be asked for twice', async () => {
    watching = shell.watch(node(), (event) => event.kind !== 'kernels' && events.push(event));
    assert.equal(await look(), 'down');
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.startJupyter(node(), never));
    assert.equal(await look(), 'answers');
    await world.until(shell.stopJupyter(node(), never));
    assert.equal(await look(), 'down');
    await world.until(shell.stopJupyter(node(), never));
    await soon('the end that was asked for is reported as such', () =>
      events.some((event) => event.kind === 'died' && event.service === 'jupyter' && event.wanted),
    );
  });

  once('a Jupyter is spared where it may stay, and ended where it may not', async () => {
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.provision(node(), { expectedFingerprint: fingerprint, keepsJupyter: true }, never));
    await world.until(shell.tend(node(), { mayServe: true }, never));
    assert.equal(await look(), 'answers');
    await world.until(shell.tend(node(), { mayServe: false }, never));
    await soon('tended away', async () => (await look()) === 'down');
    await world.until(shell.startJupyter(node(), never));
    await world.until(shell.provision(node(), { expectedFingerprint: fingerprint, keepsJupyter: false }, never));
    await soon('provisioned away', async () => (await look()) === 'down');
  });

  once('where none may serve, a Jupyter stands by, answers no request, and serves when the daemon asks it to', async () => {
    await world.until(shell.tend(node(), { mayServe: false }, never));
    await soon('one stands by', () => world.standsBy());
    assert.equal(await look(), 'down');
    await world.until(shell.startJupyter(node(), never));
    assert.equal(await look(), 'answers');
    await world.until(shell.stopJupyter(node(), never));
    assert.equal(await look(), 'down');
  });

  once('an order to serve whose sender has gone is not carried out', async () => {
    const controller = new AbortController();
    const waiting = shell.startJupyter(node(), controller.signal);
    waiting.catch(() => undefined);
    await soon('it is begun', () => world.hasJupyter());
    controller.abort();
    await assert.rejects(world.until(waiting));
    await soon('it is built', () => world.standsBy());
    assert.equal(await look(), 'down');
  });

  once('a Jupyter that dies is reported, and stays down', async () => {
    await world.until(shell.startJupyter(node(), never));
    events.length = 0;
    world.killJupyter();
    await soon('its death is reported', () => events.length > 0);
    assert.deepEqual(events, [{ kind: 'died', service: 'jupyter', wanted: false }]);
    assert.equal(await look(), 'down');
  });

  once('what other hands changed in the trust of a container is put right when it is looked after', async () => {
    assert.ok(world.trusts());
    world.spoilTrust();
    assert.ok(!world.trusts());
    await world.until(shell.tend(node(), { mayServe: false }, never));
    assert.ok(world.trusts());
  });

  once('a Jupyter that came up with a spoilt configuration is started anew', async () => {
    await world.until(shell.stopJupyter(node(), never));
    world.spoilTrust();
    await world.until(shell.startJupyter(node(), never));
    assert.equal(await look(), 'answers');
    await world.until(shell.stopJupyter(node(), never));
  });

  once('a probe of the storage leaves nothing there, nor what was left by one that was cut short long ago', async () => {
    await world.leaveProbe(120_000);
    assert.equal(world.probesLeft(), 1);
    await world.until(shell.probeStorage(node(), never));
    assert.equal(world.probesLeft(), 0);
    // Another's, which may be under way.
    await world.leaveProbe(0);
    await world.until(world.daemon().probeStorage(node(), never));
    assert.equal(world.probesLeft(), 1);
  });

  once('why Jupyter does not start is told in its own last words, and as the storage where its user cannot use that', async () => {
    world.breakJupyter();
    const told = await world.until(shell.explainJupyter(node(), never));
    assert.deepEqual([told.isStorage, /jupyterlab/.test(told.words)], [false, true], told.words);
    world.closeStorage();
    await assert.rejects(world.until(shell.probeStorage(node(), never)), code('REGENT_NODE_FAILED'), 'root may, its user may not');
    const closed = await world.until(shell.explainJupyter(node(), never));
    assert.equal(closed.isStorage, true);
    assert.notEqual(closed.words, '');
    world.openStorage();
  });

  once('storage that is away is found by its probe', async () => {
    await world.until(shell.probeStorage(node(), never));
    world.loseStorage();
    await assert.rejects(world.until(shell.probeStorage(node(), never)), code('REGENT_NODE_FAILED'));
  });

  once('a host with another key than the pinned one is refused at first contact', async () => {
    const other = world.daemon();
    await assert.rejects(
      world.until(other.provision(node(), { ...first, expectedFingerprint: 'SHA256:another' }, never)),
      code('REGENT_HOST_KEY_CHANGED'),
    );
    await other.close();
  });

  once('a container that dies is reached no more, and the follower of its reports is told, first of the end of its etcd', async () => {
    events.length = 0;
    await world.end();
    await assert.rejects(world.until(shell.writeHosts(node(), 'x', never)), code('REGENT_NODE_UNREACHABLE'));
    await soon('the connection is lost', () => events.some(({ kind }) => kind === 'disconnected'));
    assert.deepEqual(events[0], { kind: 'died', service: 'etcd', wanted: false });
    assert.equal(events.length, 2);
    watching?.stop();
  });

  once('a successor at the same address is not taken for the dead container, with or without a pinned key', async () => {
    const successor = { taskId: 'contract-s0-g1-i2', address: world.address };
    world.start(successor.taskId);
    let refused: unknown = null;
    await soon('sshd answers', () =>
      world.until(shell.writeHosts(node(), 'x', never)).then(
        () => true,
        (error: unknown) => (code('REGENT_NODE_UNREACHABLE')(error) ? false : ((refused = error), true)),
      ),
    );
    assert.ok(code('REGENT_HOST_KEY_CHANGED')(refused), String(refused));
    shell.forget(node());
    await assert.rejects(world.until(shell.provision(node(), first, never)), code('REGENT_HOST_KEY_CHANGED'));
    assert.equal(world.trusts(), false);
    const { hostKeyFingerprint } = await world.until(shell.provision(successor, first, never));
    assert.notEqual(hostKeyFingerprint, fingerprint);
    assert.equal(world.trusts(), true);
  });
}

async function simulated(): Promise<World> {
  const clock = new VirtualClock();
  const random = new Random(1);
  const network = new Network(clock, random);
  const etcd = new SimEtcd(clock, random, network, {
    founding: () => undefined,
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
  let place = '';
  return {
    address: '10.60.0.1',
    daemon: () => containers.shell(`daemon-${++daemons}`),
    start: (id) => {
      place = id;
      assert.equal(containers.run(place, 'agent1').address, '10.60.0.1');
    },
    end: async () => void containers.kill(place),
    hosts: () => containers.all.get(place)?.hosts ?? '',
    etcdRuns: () => etcd.runs(place),
    hangEtcd: () => undefined,
    breakEtcd: () => undefined,
    keepEtcdUp: () => undefined,
    putIntoEtcd: () => undefined,
    readEtcd: () => '',
    letServe: async () => {
      const endpoints = [{ taskId: place, address: '10.60.0.1' }];
      const { revision } = await etcd.port('daemon').readRight(endpoints);
      await etcd.port('daemon').giveRight(endpoints, place, revision);
    },
    standsBy: () => containers.all.get(place)?.jupyter === 'warm',
    hasJupyter: () => containers.all.get(place)?.jupyter !== 'down',
    killJupyter: () => containers.killJupyter(place),
    leaveProbe: async (ageMs) => {
      await containers.share.write('agent1', `.probe-${ageMs}`, 'probe');
      await pass(clock, ageMs);
    },
    probesLeft: () => containers.share.probesLeft().length,
    breakJupyter: () => (containers.brokenJupyter = 'everywhere'),
    closeStorage: () => (containers.share.isAway = true),
    openStorage: () => (containers.share.isAway = false),
    loseStorage: () => (containers.share.isAway = true),
    spoilTrust: () => containers.spoilTrust(place),
    trusts: () => containers.all.get(place)?.trusted === true,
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
    end: async () => running?.end(),
    hosts: () => inside('cat /etc/hosts'),
    hangEtcd: () => void inside('sv pause etcd'),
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
    letServe: async () => void inside(`/usr/local/bin/etcdctl put ${rightKey} ${taskId} >/dev/null`),
    hasJupyter: () => inside('sv status jupyter; true').startsWith('run:'),
    standsBy: () =>
      inside('cd /run/regent/jupyter; stat -c %a control; echo look | socat -t 0.3 - UNIX:control 2>&1; true') === '600\nwarm\n',
    killJupyter: () => void inside('kill -9 $(cat /etc/service/jupyter/supervise/pid)'),
    spoilTrust: () =>
      void inside(
        'echo garbage > /etc/ssh/regent_user_ca.pub; : > /etc/ssh/ssh_known_hosts; rm /etc/ssh/ssh_user_root-cert.pub; ' +
          'sed -i s/8888/8889/ /etc/regent/jupyter_server_config.json',
      ),
    trusts: () =>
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

if (isInOwnNetwork) {
  describe('the SSH shell with a real container', () => cases(real));
} else {
  describe('the simulated shell', () => cases(simulated));
  test('the SSH shell with a real container', { skip: noNode }, (t) => againInOwnNetwork(t, import.meta.filename));
}
