// @tags parallel
/** A local cluster's packet rules, with namespaces for the host, its agents and a neighbour. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { packetRules } from '../../../src/modes/local/network/packet-rules.ts';
import { sh, World, type Container } from './felix/agents.ts';

const port = 5_050;
const machine = '10.50.0.1';
const agent = '10.50.0.11';
const workload = '10.60.0.5';
const cluster = {
  name: 'guarded',
  bridge: 'br0',
  hostAddress: machine,
  subnet: '10.50.0.0/24',
  pool: '10.60.0.0/16',
  agents: [1, 2, 3].map((k) => ({ name: `agent${k}`, address: `10.50.0.1${k}`, netns: '', storageDir: '', workDir: '', cniConfigDir: '' })),
};

describe("a local cluster's packet rules", { skip: process.getuid?.() === 0 ? false : 'needs root' }, () => {
  const world = new World();
  const outside = `${world.prefix}-out`;
  let ask: Record<'machine' | 'agent' | 'neighbour', Container['ask']>;

  before(async () => {
    world.beginNetwork();
    world.addNamespace(outside);
    sh('ip', ['-n', world.hub, 'link', 'add', 'out', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', outside]);
    const lines = ['addr add 192.0.2.1/30 dev out', 'link set out up', 'link set lo up', `route add ${cluster.pool} via ${agent}`];
    sh('ip', ['-n', world.hub, '-batch', '-'], `${lines.join('\n')}\n`);
    // The neighbour routes the cluster's networks through the host.
    sh('ip', ['-n', outside, '-batch', '-'], 'addr add 192.0.2.2/30 dev eth0\nlink set eth0 up\nroute add default via 192.0.2.1\n');
    // This address stands for a container whose packets have passed its agent's rules.
    sh('ip', ['-n', world.agentNamespace(1), 'addr', 'add', `${workload}/32`, 'dev', 'lo']);
    for (const netns of [world.hub, world.agentNamespace(1)]) world.in(netns, 'sh', ['-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);
    const [onMachine, onAgent, onNeighbour] = await Promise.all(
      [world.hub, world.agentNamespace(1), outside].map((netns) => world.serve(netns, [port])),
    );
    assert.ok(onMachine !== undefined && onAgent !== undefined && onNeighbour !== undefined);
    ask = { machine: onMachine, agent: onAgent, neighbour: onNeighbour };
  });
  after(() => world.end());

  /** Generous while a connection must succeed, so that a slow machine does not look like a firewall. */
  let timeoutMs = 20_000;
  const reaches = (from: keyof typeof ask, host: string, localAddress?: string): Promise<boolean> =>
    ask[from]({ do: 'connect', host, port, timeoutMs, ...(localAddress === undefined ? {} : { localAddress }) }).then(
      () => true,
      () => false,
    );
  const accountReaches = (uid: number, host: string): Promise<boolean> => {
    const connect = ['setpriv', `--reuid=${uid}`, '--clear-groups', 'bash', '--norc', '-c', `exec 3<>/dev/tcp/${host}/${port}`];
    return promisify(execFile)('nsenter', [`--net=/run/netns/${world.hub}`, ...connect], { timeout: timeoutMs }).then(
      () => true,
      () => false,
    );
  };

  const allowed = async (): Promise<readonly boolean[]> => [
    await reaches('agent', machine),
    await reaches('machine', agent),
    await reaches('machine', workload),
    await reaches('neighbour', '192.0.2.1'),
    await accountReaches(0, machine),
    await accountReaches(65_534, '127.0.0.1'),
  ];
  const attacks: Readonly<Record<string, () => Promise<boolean>>> = {
    'a neighbour reaches an agent': () => reaches('neighbour', agent),
    'a neighbour reaches a container': () => reaches('neighbour', workload),
    "a neighbour reaches the machine's address on the bridge": () => reaches('neighbour', machine),
    'a container reaches the machine on the bridge': () => reaches('agent', machine, workload),
    'a container reaches the machine at another address': () => reaches('agent', '192.0.2.1', workload),
    "a container reaches the machine's neighbours": () => reaches('agent', '192.0.2.2', workload),
    'another account reaches the machine on the bridge': () => accountReaches(65_534, machine),
    'another account reaches an agent': () => accountReaches(65_534, agent),
    'another account reaches a container': () => accountReaches(65_534, workload),
  };
  const succeeded = async (): Promise<readonly string[]> => {
    const results = await Promise.all(Object.values(attacks).map((attack) => attack()));
    return Object.keys(attacks).filter((_, k) => results[k]);
  };

  test('without them, every sender reaches the cluster', async () => {
    assert.ok((await allowed()).every(Boolean));
    assert.deepEqual(await succeeded(), Object.keys(attacks));
  });

  test('with them, only the agents and root do', async () => {
    world.in(world.hub, 'nft', ['-f', '-'], packetRules(cluster));
    assert.ok((await allowed()).every(Boolean));
    timeoutMs = 2_000;
    assert.deepEqual(await succeeded(), []);
  });
});
