/** Regent on a host that runs the user's own services. The tests share one host and run in order. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { LocalCluster } from '../../../src/modes/local/description.ts';
import { until } from '../../support/deadline.ts';
import { TestHost, type Launcher } from './test-host.ts';

const name = `host${process.pid.toString(36)}`;
let host: TestHost;
let launcher: Launcher;

before(async () => {
  host = await TestHost.start('coexistence');
  launcher = await host.install();
});
after(() => host.destroy());

async function regent(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await launcher([command, '--name', name, ...args]);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout;
}

const lines = async (script: string): Promise<readonly string[]> => (await host.sh(script)).trim().split('\n');
const user = (action: string): Promise<readonly string[]> => lines(`'${join(import.meta.dirname, 'user-services.sh')}' ${action}`);
const missingFrom = (actual: readonly string[], expected: readonly string[]): readonly string[] =>
  expected.filter((line) => !actual.includes(line));
const readDescription = (): LocalCluster => JSON.parse(readFileSync(host.path(`/run/regent/${name}/rig.json`), 'utf8')) as LocalCluster;

async function assertReachable(): Promise<void> {
  assert.deepEqual(await user('reach'), ['published port: ok', 'container to LAN: ok', 'volume: ok']);
}

async function assertUnchanged(original: readonly string[]): Promise<void> {
  assert.deepEqual(await user('state'), original);
  await assertReachable();
}

test("up changes none of the host's network settings and writes nothing to /etc/docker or /opt", async () => {
  await host.sh('sysctl --write net.ipv4.ip_forward=0');
  const settings = String.raw`sysctl --all --pattern '^net\.ipv4\.(ip_forward|conf\.(all|default|lo)\.)'; find /etc/docker /opt`;
  const original = await lines(settings);
  await regent('up');
  assert.deepEqual(await lines(settings), original);
});

test("verify connects only to the cluster's own ports and its canary", async () => {
  await user('start');
  const { agents, pool, hostAddress } = readDescription();
  const nft = `nsenter --net=${agents[0]?.netns} nft`;
  // Records the container's connection attempts before Calico drops them.
  const input = `table ip recorder {
    set targets { type ipv4_addr . inet_service; flags dynamic; }
    chain record {
      type filter hook prerouting priority -400;
      ip saddr ${pool} ip daddr != ${pool} tcp flags == syn add @targets { ip daddr . tcp dport }
    }
  }\n`;
  await host.sh(`${nft} -f -`, { input });
  // A starting Docker drops forwarded packets, which partitions the agents until the upkeep service has opened the firewall.
  const isVerified = async (): Promise<boolean> => {
    await host.sh(`${nft} flush set ip recorder targets`);
    return (await launcher(['verify', '--name', name])).exitCode === 0;
  };
  await until('verify passes', isVerified, 180_000);
  const recorded = await host.sh(`${nft} list set ip recorder targets`);
  const onHost = [...recorded.matchAll(/([\d.]+) \. (\d+)/g)].filter(([, address]) => agents.every((agent) => agent.address !== address));
  assert.deepEqual([...new Set(onHost.map(([, address]) => address))], [hostAddress]);
  const ports = onHost.map(([, , port]) => Number(port));
  assert.ok(ports.includes(2379) && ports.includes(5050), recorded);
  const [canary, ...others] = ports.filter((port) => ![2379, 2380, 5050].includes(port));
  assert.deepEqual(others, []);
  assert.equal(await host.sh(`ss -Hltn sport = ${canary}`), '', 'the canary closes with verify');
});

test("regent docker runs containers on the host's network on request, and without access to it by default", async () => {
  const { image } = readDescription();
  const connect = ['--rm', '--entrypoint=timeout', image, '3', 'bash', '-c', ': >/dev/tcp/192.168.77.1/24007'];
  await regent('docker', 'run', '--network=host', ...connect);
  const { exitCode, stderr } = await launcher(['docker', '--name', name, 'run', ...connect]);
  assert.ok(exitCode === 124 || /unreachable/.test(stderr), `exit code ${exitCode}: ${stderr}`);
});

test('a Docker engine that started after up keeps its connectivity after down', async () => {
  await assertReachable();
  await regent('down');
  await assertReachable();
});

test("up and down --purge leave the user's Docker, daemon.json, GlusterFS, links, units and firewall unchanged", async () => {
  const original = await user('state');
  await regent('up');
  assert.deepEqual(missingFrom(await user('state'), original), []);
  await assertReachable();
  await regent('down', '--purge');
  await assertUnchanged(original);
});
