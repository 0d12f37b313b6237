// @tags parallel
/** The upkeep service on a bridge with two agents and an etcd: it repairs routes, links and firewall openings. */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { assign, emptyBlock, stringifyExact, type Block } from '../../../src/protocols/calico/ipam.ts';
import { clusterPaths, writeDescription, type LocalCluster } from '../../../src/modes/local/description.ts';
import { MachineError } from '../../../src/domain/errors.ts';
import { ensureFirewallOpen, tableOf } from '../../../src/modes/local/network/firewall.ts';
import { journalOf } from '../../../src/modes/local/host/journal.ts';
import { withLock } from '../../../src/util/lock.ts';
import { repairHostResources } from '../../../src/modes/local/upkeep/host-reconciler.ts';
import { isMountPoint } from '../../../src/modes/local/host/mounts.ts';
import { createNetwork } from '../../../src/modes/local/network/network.ts';
import { linkName } from '../../../src/modes/local/settings/settings.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { isFullRun } from '../../support/extent.ts';
import { Deadline, until } from '../../support/deadline.ts';
import { freePorts } from '../../support/free-ports.ts';
import { canRun, etcdProgram, sh } from './felix/agents.ts';
import { removeNftRules } from '../../../src/adapters/nftables.ts';

const name = clusterName('r');
const [etcdUrl = '', peerUrl = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
const paths = clusterPaths(name);
const folder = mkdtempSync(join(tmpdir(), 'regent-routes-'));
const agents = [1, 2].map((k) => ({
  name: `agent${k}`,
  address: `10.251.9.1${k}`,
  netns: `/run/netns/${name}-agent${k}`,
  storageDir: join(paths.run, `storage${k}`),
  workDir: join(paths.run, `work${k}`),
  cniConfigDir: join(paths.run, `cni${k}`),
}));
const cluster: LocalCluster = {
  name,
  runDir: paths.run,
  stateDir: paths.state,
  logDir: paths.log,
  dockerHost: '',
  bridge: linkName(name, 'b'),
  hostAddress: '10.251.9.1',
  subnet: '10.251.9.0/24',
  pool: '10.251.64.0/24',
  network: name,
  infraEtcd: [etcdUrl],
  mesos: 'embedded',
  mesosMaster: 'http://10.251.9.1:5050',
  masters: ['http://10.251.9.1:5050'],
  zookeeper: [],
  image: '',
  calicoBinDir: '',
  ownShare: 'folder',
  agents,
};
const journal = journalOf(name);
const children: ChildProcess[] = [];
/** The repairs that the upkeep has logged. */
const logged: string[] = [];

const defaultRoute = (k: number): string => sh('ip', ['-n', `${name}-agent${k}`, 'route', 'show', 'default']).trim();
const blocks = (): string =>
  sh('ip', ['route', 'show', 'dev', cluster.bridge])
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line.includes(' via '))
    .join('; ');
/** Agent 2 has borrowed an address from the block of agent 1. */
const borrowed = assign(emptyBlock('10.251.64.0/26', 'agent1', 1n), { handle_id: 'a container', secondary: { node: 'agent2' } }, 9)?.block;
const allRoutes = '10.251.64.0/26 via 10.251.9.11; 10.251.64.9 via 10.251.9.12; 10.251.64.64/26 via 10.251.9.12';
const canReach = (k: number): boolean =>
  spawnSync('nsenter', [`--net=/run/netns/${name}-agent${k}`, 'bash', '--norc', '-c', 'exec 3<>/dev/tcp/10.251.9.1/1'], {
    encoding: 'utf8',
    timeout: 1_000,
  }).stderr.includes('refused');
/** Holds the cluster's lock during the test, so that the upkeep repairs only routes. */
const withClusterLock = (work: () => Promise<void>) => (): Promise<void> => withLock(name, 60_000, work);

async function end(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

describe("the upkeep of a local cluster's network", { concurrency: 1, skip: !canRun }, () => {
  before(async () => {
    journal.note({ kind: 'folder', path: paths.run });
    mkdirSync(paths.run, { recursive: true });
    mkdirSync(join(paths.state, 'storage/share/notebooks'), { recursive: true });
    writeDescription(cluster);
    await createNetwork(cluster, journal);
    children.push(
      spawn(
        etcdProgram,
        [
          '--data-dir',
          join(folder, 'etcd'),
          '--log-level',
          'error',
          '--listen-client-urls',
          etcdUrl,
          '--advertise-client-urls',
          etcdUrl,
          '--listen-peer-urls',
          peerUrl,
          '--unsafe-no-fsync',
        ],
        { stdio: ['ignore', 'ignore', 'inherit'] },
      ),
    );
    const put = (block: Block | undefined): boolean => {
      const key = `/calico/ipam/v2/assignment/ipv4/block/${block?.cidr.replace('/', '-')}`;
      try {
        return sh(`${etcdProgram}ctl`, [`--endpoints=${etcdUrl}`, '--command-timeout=2s', 'put', key, stringifyExact(block)]) !== '';
      } catch {
        return false;
      }
    };
    await until('etcd takes the blocks', () => put(borrowed) && put(emptyBlock('10.251.64.64/26', 'agent2', 1n)), 60_000);
    children.push(
      spawn(process.execPath, [join(import.meta.dirname, '../../../src/bin/upkeep.ts'), name], {
        stdio: ['ignore', 'pipe', 'inherit'],
      }),
    );
    children.at(-1)?.stdout?.on('data', (chunk) =>
      logged.push(
        ...String(chunk)
          .split('\n')
          .filter((line) => /^\w+ (host\.|calico\.(key_restored|restore_failed))/.test(line)),
      ),
    );
    await until('the blocks are routed', () => blocks() === allRoutes);
  });
  after(async () => {
    for (const child of children.toReversed()) await end(child);
    await journalOf(name).undo(true);
    for (const path of [paths.run, paths.state, folder]) rmSync(path, { recursive: true, force: true });
  });

  test(
    "an agent's default route returns with its link",
    withClusterLock(async () => {
      sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'down']);
      assert.equal(defaultRoute(1), '');
      await until("the host's end has no carrier", () => sh('ip', ['link', 'show', linkName(name, 'a1')]).includes('NO-CARRIER'));
      sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'up']);
      await until('the default route is back', () => defaultRoute(1) === 'default via 10.251.9.1 dev eth0');
    }),
  );

  test(
    "the default route also returns if the host's end of the link comes up last",
    withClusterLock(async () => {
      sh('ip', ['link', 'set', linkName(name, 'a2'), 'down']);
      sh('ip', ['-n', `${name}-agent2`, 'link', 'set', 'eth0', 'down']);
      sh('ip', ['-n', `${name}-agent2`, 'link', 'set', 'eth0', 'up']);
      assert.equal(defaultRoute(2), '');
      sh('ip', ['link', 'set', linkName(name, 'a2'), 'up']);
      await until('the default route is back', () => defaultRoute(2) === 'default via 10.251.9.1 dev eth0');
    }),
  );

  test(
    "the host's routes to the blocks return with the bridge",
    withClusterLock(async () => {
      sh('ip', ['link', 'set', cluster.bridge, 'down']);
      assert.equal(blocks(), '');
      sh('ip', ['link', 'set', cluster.bridge, 'up']);
      await until('the blocks are routed', () => blocks() === allRoutes);
    }),
  );

  test(
    'the routes are complete after links have flapped faster than they can be reconciled',
    withClusterLock(async () => {
      for (let k = 0; k < 21; k++) {
        sh('ip', ['link', 'set', cluster.bridge, 'down']);
        if (k % 3 === 0) sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'down']);
        sh('ip', ['link', 'set', cluster.bridge, 'up']);
        if (k % 3 === 0) sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'up']);
      }
      await until('the blocks are routed', () => blocks() === allRoutes);
      await until('the default route is back', () => defaultRoute(1) === 'default via 10.251.9.1 dev eth0');
    }),
  );

  test("an agent's deleted routes are restored, and it reaches the host", async () => {
    sh('ip', ['-n', `${name}-agent1`, 'route', 'flush', 'table', 'main']);
    // The route to the subnet comes first, and suffices to reach the host.
    await until('it has its default route', () => defaultRoute(1) === 'default via 10.251.9.1 dev eth0', 60_000);
    await until('the agent reaches the host', () => canReach(1));
  });

  test(
    "a repeated network setup keeps an agent's namespace, and brings its link up",
    withClusterLock(async () => {
      const namespace = statSync(agents[0]?.netns ?? '').ino;
      sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'down']);
      sh('ip', ['link', 'set', linkName(name, 'a2'), 'down']);
      await createNetwork(cluster, journal);
      assert.equal(statSync(agents[0]?.netns ?? '').ino, namespace);
      assert.deepEqual([1, 2].map(defaultRoute), Array(2).fill('default via 10.251.9.1 dev eth0'));
      await until('both reach the host', () => [1, 2].every((k) => canReach(k)));
    }),
  );

  const removals: readonly (readonly [what: string, take: () => void, isBack: () => boolean])[] = [
    [
      "the host's address on the bridge",
      () => sh('ip', ['addr', 'delete', '10.251.9.1/24', 'dev', cluster.bridge]),
      () => canReach(1) && blocks() === allRoutes,
    ],
    ['the bridge', () => sh('ip', ['link', 'delete', cluster.bridge]), () => canReach(1) && canReach(2) && blocks() === allRoutes],
    [
      'the table of packet rules',
      () => sh('nft', ['delete', 'table', 'ip', tableOf(name)]),
      () => sh('nft', ['list', 'tables']).includes(` ${tableOf(name)}\n`),
    ],
    [
      'forwarding on the bridge',
      () => sh('sysctl', ['--write', `net.ipv4.conf.${cluster.bridge}.forwarding=0`]),
      () => sh('sysctl', ['--values', `net.ipv4.conf.${cluster.bridge}.forwarding`]).trim() === '1',
    ],
    ["an agent's link", () => sh('ip', ['link', 'delete', linkName(name, 'a1')]), () => canReach(1)],
    ["an agent's address", () => sh('ip', ['-n', `${name}-agent2`, 'addr', 'flush', 'dev', 'eth0']), () => canReach(2)],
    ["a link's membership in the bridge", () => sh('ip', ['link', 'set', linkName(name, 'a2'), 'nomaster']), () => canReach(2)],
    ['the state of a link', () => sh('ip', ['-n', `${name}-agent1`, 'link', 'set', 'eth0', 'down']), () => canReach(1)],
    [
      "a setting of an agent's network",
      () => sh('nsenter', [`--net=/run/netns/${name}-agent1`, 'sh', '-c', 'echo 0 > /proc/sys/net/ipv4/ip_forward']),
      () => sh('nsenter', [`--net=/run/netns/${name}-agent1`, 'cat', '/proc/sys/net/ipv4/ip_forward']).trim() === '1',
    ],
    [
      "the mount of an agent's storage",
      () => sh('umount', ['-l', agents[0]?.storageDir ?? '']),
      () => isMountPoint(agents[0]?.storageDir ?? ''),
    ],
  ];
  for (const [what, take, isBack] of isFullRun ? removals : removals.slice(0, 3))
    test(`${what} is restored after another program has removed it, and reported once`, async () => {
      await until('the previous repair is complete', () => isBack(), 60_000);
      const before = logged.length;
      take();
      await until('it is restored', () => isBack() && logged.length > before, 60_000);
      const lines = logged.slice(before);
      assert.equal(new Set(lines).size, lines.length, lines.join('; '));
      assert.match(lines.join('\n'), /host\.resource_restored/);
    });

  test(
    'nothing is restored while up or down holds the lock',
    withClusterLock(async () => {
      sh('ip', ['link', 'set', linkName(name, 'a2'), 'nomaster']);
      assert.equal(await repairHostResources(cluster, journal), null);
      assert.doesNotMatch(sh('ip', ['link', 'show', linkName(name, 'a2')]), /master/);
      await createNetwork(cluster, journal);
    }),
  );

  /** Loads a firewall for the duration of `work`. Its rules match only the test's own bridge. */
  async function behindFirewall(chain: string, rules: readonly string[], work: () => Promise<void>): Promise<void> {
    const table = `rgt${process.pid}`;
    try {
      sh('nft', ['-f', '-'], `table inet ${table} {\n${rules.join('\n')}\nchain first {\n${chain}\n}\n}\n`);
      await work();
    } finally {
      spawnSync('nft', ['delete', 'table', 'inet', table]);
    }
  }
  const drops = `iifname "${cluster.bridge}" drop`;
  const ourRules = (): string =>
    sh('nft', ['list', 'ruleset'])
      .split('\n')
      .filter((line) => line.includes(`accept comment "regent ${name}"`))
      .join('\n');

  test(
    'a firewall that drops input is opened for the cluster, and the opening can be undone',
    withClusterLock(async () => {
      await behindFirewall(`type filter hook input priority 0; policy accept\n${drops}`, [], async () => {
        assert.deepEqual(await ensureFirewallOpen(cluster, journal), [`table inet rgt${process.pid}, chain first (input)`]);
        assert.match(ourRules(), /2379/);
        assert.deepEqual(await ensureFirewallOpen(cluster, journal), []);
        for (const entry of journalOf(name).entries) if (entry.kind === 'nftRule') await removeNftRules(entry);
        assert.equal(ourRules(), '');
      });
    }),
  );

  test(
    'a firewall that drops forwarded packets in a subchain is opened',
    withClusterLock(async () => {
      await behindFirewall('type filter hook forward priority 0; policy accept\njump second', [`chain second {\n${drops}\n}`], async () => {
        assert.deepEqual(await ensureFirewallOpen(cluster, journal), [`table inet rgt${process.pid}, chain first (forward)`]);
      });
    }),
  );

  test(
    'a firewall that rejects with a reset or drops output gets one rule, however often it is opened',
    withClusterLock(async () => {
      for (const [hook, rule] of [
        ['forward', `iifname "${cluster.bridge}" meta l4proto tcp reject with tcp reset`],
        ['output', `oifname "${cluster.bridge}" drop`],
      ])
        await behindFirewall(`type filter hook ${hook} priority 0; policy accept\n${rule}`, [], async () => {
          const opened = [`table inet rgt${process.pid}, chain first (${hook})`];
          assert.deepEqual(await ensureFirewallOpen(cluster, journal), opened);
          sh('nft', ['-f', '-'], `insert rule inet rgt${process.pid} first ${rule}`);
          assert.deepEqual(await ensureFirewallOpen(cluster, journal), opened);
          assert.equal(ourRules().split('\n').length, 1);
        });
    }),
  );

  test(
    'a firewall that cannot be opened is named in the error, with the next step',
    withClusterLock(async () => {
      await behindFirewall(`type filter hook prerouting priority -310; policy accept\n${drops}`, [], async () => {
        const soon = new Deadline(20_000);
        await assert.rejects(ensureFirewallOpen(cluster, journal), (error) => {
          assert.ok(error instanceof MachineError);
          assert.match(error.message, new RegExp(`table inet rgt${process.pid}, chain first \\(prerouting\\)`));
          assert.match(error.next ?? '', /nft insert rule inet rgt\d+ first iifname \S+ accept/);
          return true;
        });
        assert.ok(!soon.isOver);
      });
    }),
  );

  test('a firewall that is loaded while the cluster runs is opened, and reported', async () => {
    const before = logged.length;
    await behindFirewall(`type filter hook input priority 0; policy accept\n${drops}`, [], () =>
      until(
        'it is reported',
        () => logged.slice(before).some((line) => line.includes(`table inet rgt${process.pid}, chain first`)),
        60_000,
      ).then(() => undefined),
    );
  });

  test("the upkeep's probe does not take the port of a stopped Mesos master", async () => {
    let answered = 0;
    // Longer than the upkeep's interval, so that one of its probes falls into it.
    const untilMs = performance.now() + 5_000;
    for (; performance.now() < untilMs; await delay(1))
      await new Promise<void>((resolve) => {
        const socket = connect({ host: cluster.hostAddress, port: 5050 });
        socket.once('connect', () => (answered += 1)).once('error', () => undefined);
        socket.once('connect', () => socket.destroy()).once('close', () => resolve());
      });
    assert.equal(answered, 0);
  });

  test('the upkeep has survived all of these faults', () => {
    assert.equal(children.at(-1)?.exitCode, null);
  });
});
