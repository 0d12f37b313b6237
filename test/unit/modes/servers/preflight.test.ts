import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { describeError } from '../../../../src/util/output.ts';
import { parseFacts, type Facts } from '../../../../src/modes/servers/facts.ts';
import { deployedSite, SimulatedSite, type DeployOptions } from './simulated-site.ts';

async function refusal(site: SimulatedSite, options?: DeployOptions): Promise<string> {
  const text = await site.deploy([1, 2, 3], options).then(() => assert.fail('the deploy succeeded'), describeError);
  assert.deepEqual(site.log, []);
  return text;
}

const at = (address: string): Partial<Facts> => ({
  sshAddress: address,
  addresses: [{ address, prefixLength: 24, device: 'eth0', mtu: 1500 }],
});

const cases: Readonly<Record<string, readonly [Partial<Facts>, RegExp]>> = {
  'another system': [{ os: 'ubuntu', release: '22.04' }, /runs ubuntu 22\.04\s+Use Debian 12 or 13/],
  'an old Debian': [{ release: '11' }, /runs debian 11/],
  'another architecture': [{ architecture: 'aarch64' }, /aarch64\s+Use an x86-64/],
  'a duplicate address': [at('192.0.2.1'), /duplicate address 192\.0\.2\.1/],
  'an SSH client in the mesh network': [{ peers: ['10.230.0.9'] }, /overlaps 10\.230\.0\.9.*\s+Set mesh-network/],
  'SSH over IPv6 without a default route': [{ sshAddress: '2001:db8::3', defaultDevice: undefined }, /192\.0\.2\.3=ADDRESS/],
  'a host outside the subnet': [at('198.51.100.3'), /not a host address in its subnet.*\s+Set floating-address/],
  'a host at the floating address': [at('192.0.2.100'), /in use as its own/],
  'an overlapping route': [{ routes: ['10.231.7.0/24'] }, /overlaps 10\.231\.7\.0\/24.*\s+Set pool/],
  'a taken port': [{ listeners: [{ port: 2379, protocol: 'tcp', program: 'etcd' }] }, /TCP port 2379 is in use by etcd\s+Stop/],
  'a slow clock': [{ clockAheadMs: { least: -30_100, most: -30_000 } }, /30 s behind.*\s+Synchronize/],
  'a full disk': [{ freeMib: { install: 500, data: 10_000, store: 10_000 } }, /500 MiB free, but needs 800/],
};

for (const [name, [overrides, expected]] of Object.entries(cases))
  test(`the preflight names host and fix for ${name}`, async () => {
    using site = new SimulatedSite();
    site.server(3).overrides = overrides;
    const text = await refusal(site);
    assert.match(text, /^regent: 192\.0\.2\.3: /);
    assert.match(text, expected);
  });

test('Ubuntu 24.04 is admitted with a warning, also beside Debian 12 and 13', async () => {
  using site = new SimulatedSite();
  site.server(2).overrides = { release: '13' };
  site.server(3).overrides = { os: 'ubuntu', release: '24.04' };
  const warnings: string[] = [];
  const approve = (steps: readonly string[]): boolean => {
    warnings.push(...steps.filter((step) => step.startsWith('warning: ')));
    return true;
  };
  await site.deploy([1, 2, 3], { approve });
  await site.deploy([1, 2, 3], { approve });
  assert.deepEqual(warnings, ['warning: 192.0.2.3 runs Ubuntu 24.04, on which Regent is untested']);
});

test('one run reports the problems of all hosts', async () => {
  using site = new SimulatedSite();
  site.server(1).isOn = false;
  site.server(3).overrides = { machine: site.server(2).facts.machine };
  assert.match(await refusal(site), /\.1: unreachable.*\.3: is the same machine as 192\.0\.2\.2/s);
  site.reinstall(1);
  site.reinstall(3).commands.clear();
  site.neighbours = ['192.0.2.100'];
  assert.match(await refusal(site), /\.3: Mesos is not installed.*in use by another machine/s);
});

test("a mistyped name is one problem, which names the hosts' cluster", async () => {
  using site = new SimulatedSite();
  const running = {
    otherClusters: ['lob'],
    routes: ['10.231.7.0/24'],
    listeners: [{ port: 2379, protocol: 'tcp', program: 'etcd' }],
  } as const;
  for (const k of [1, 2, 3]) site.server(k).overrides = running;
  site.neighbours = ['192.0.2.100'];
  const text = await refusal(site);
  assert.match(text, /^regent: 192\.0\.2\.1, 192\.0\.2\.2, 192\.0\.2\.3: these hosts run the cluster lob, not lab\n +Correct name/);
  assert.doesNotMatch(text, /problems|Stop|etcd|floating/);
});

test("another cluster's host does not hide the problems of the other hosts", async () => {
  using site = new SimulatedSite();
  site.server(2).overrides = { freeMib: { install: 500, data: 10_000, store: 10_000 } };
  site.server(3).overrides = { otherClusters: ['lob'], routes: ['10.231.7.0/24'] };
  assert.match(await refusal(site), /2 problems.*\.3: this host runs the cluster lob.*\.2: the disk/s);
});

test('a slow connection over IPv6, a VPN route and equal hostnames pass', async () => {
  using site = new SimulatedSite();
  site.server(3).overrides = {
    sshAddress: '2001:db8::3',
    clockAheadMs: { least: -9_000, most: 100 },
    routes: ['0.0.0.0/1'],
    hostname: 'HOST1.example',
  };
  await site.deploy([1, 2, 3]);
  assert.equal(site.requireConverged([1, 2, 3]).hosts[2]?.name, 'host1-3');
});

test("another cluster's host, a newer or damaged record, and a new pool are refused", async () => {
  using site = await deployedSite();
  assert.match(await refusal(site, { pool: '10.99.0.0/16' }), /cannot change pool/);
  const { paths, facts } = site.server(1);
  const records = {
    'belongs to another cluster': { ...facts.record, deployment: { ...facts.record?.deployment, id: 'other' } },
    'has format 2': { format: 2 },
    'is damaged': null,
  };
  for (const [expected, record] of Object.entries(records)) {
    writeFileSync(paths.record, JSON.stringify(record));
    assert.match(await refusal(site), new RegExp(`192\\.0\\.2\\.1: .*${expected}`));
  }
});

test('every form of address that ss prints is understood', () => {
  const locals = ['0.0.0.0:1', '*:1', '[::]:1', '127.0.0.53%lo:1', '[::ffff:192.0.2.1]:1', '[fe80::1]%eth0:1'];
  const output = ['Welcome', ...locals.map((local) => `listener tcp LISTEN 0  128  ${local}  *:* users:(("nginx",pid=7,fd=3))`)].join('\n');
  assert.deepEqual(
    parseFacts(output, '').listeners.map(({ address = 'all', port, program }) => `${address} ${port} ${program}`),
    ['all', 'all', 'all', '127.0.0.53', '192.0.2.1', 'fe80::1'].map((address) => `${address} 1 nginx`),
  );
});
