import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { floatingAddress } from '../../../../src/modes/servers/parts/floating-address.ts';
import { deployedSite, SimulatedSite } from './simulated-site.ts';

const all = [1, 2, 3];
const logged = (site: SimulatedSite, pattern: RegExp): string[] =>
  site.log.filter((line) => pattern.test(line)).map((line) => line.replace('192.0.2.', ''));

test('a deploy with nothing to change has an empty plan and touches no unit, in any order of the hosts', async () => {
  using site = await deployedSite([1, 2, 3, 4]);
  const report = await site.deploy([4, 3, 2, 1], { approve: (steps) => steps.length === 0 });
  assert.deepEqual(report, { changes: [], restarted: [], notes: [] });
  assert.deepEqual(logged(site, /(?<! store)$/), []);
});

test('a declined plan names the restarts, and changes nothing', async () => {
  using site = await deployedSite();
  const steps: string[] = [];
  await site.deploy(all, { values: { store: 'zk://user:password@a' }, approve: (lines) => steps.push(...lines) < 0 });
  assert.ok(steps.includes('restart store.service on 192.0.2.1, 192.0.2.2, 192.0.2.3'), steps.join('\n'));
  assert.doesNotMatch(steps.join(), /password/);
  assert.deepEqual(site.log, []);
});

test("a setting that the last host's check refuses changes no host", async () => {
  using site = await deployedSite();
  await assert.rejects(site.deploy(all, { values: { store: 'new', 'refused-by': 'host3' } }), /the setting is refused/);
  assert.deepEqual(site.log, []);
});

test('a deploy repairs edited files, modes, and stopped or disabled units', async () => {
  using site = await deployedSite();
  const config = (number: number): string => join(site.server(number).paths.config, 'store.service.conf');
  writeFileSync(config(1), 'edited');
  site.server(2).active.delete('store.service');
  site.server(3).enabled.clear();
  chmodSync(config(3), 0o644);
  assert.deepEqual((await site.deploy(all))?.restarted, [{ host: 'host1', unit: 'store.service' }]);
  assert.equal(statSync(config(3)).mode & 0o777, 0o600);
  site.requireConverged(all);
});

test('an upgrade finishes one host before it begins the next, and uploads only the new version', async () => {
  using site = await deployedSite();
  await site.deploy(all, { version: '2' });
  assert.deepEqual(
    logged(site, /restart/),
    all.flatMap((number) => [`${number} restart network.service`, `${number} restart store.service`]),
  );
  assert.deepEqual(
    logged(site, /upload/),
    all.map((number) => `${number} upload versions/2`),
  );
});

for (const [what, isRunning, change, expected] of [
  ['a first deploy loads all hosts at once', false, {}, 3],
  ['an upgrade that adds a part loads one host at a time', true, { version: '2' }, 1],
  ['a new image loads one host at a time', true, { image: { tag: 'second', archive: '' } }, 1],
] as const)
  test(what, async (t) => {
    using site = isRunning ? await deployedSite() : new SimulatedSite();
    const peak = { upload: 0, heavy: 0, light: 0 };
    let busy = 0;
    const work = async (kind: keyof typeof peak) => {
      peak[kind] = Math.max(peak[kind], ++busy);
      await setImmediate();
      busy -= 1;
    };
    for (const name of ['heavy', 'light'] as const)
      site.parts.push({ name, isHeavy: name === 'heavy', runsOn: () => true, resources: () => ({}), prepare: () => work(name) });
    for (const server of all.map((number) => site.server(number))) {
      const connect = server.connect.bind(server);
      t.mock.method(server, 'connect', () => ({ ...connect(), upload: () => work('upload') }));
    }
    await site.deploy(all, change);
    assert.deepEqual(peak, { upload: expected, heavy: expected, light: 3 });
  });

test('a setting that breaks a service stops at the first host, and can be corrected', async () => {
  using site = await deployedSite();
  await assert.rejects(site.deploy(all, { values: { store: 'invalid' } }), /192\.0\.2\.1: store: not a voter/);
  assert.deepEqual(logged(site, /restart/), ['1 restart store.service']);
  await site.deploy(all, { values: { store: 'corrected' } });
  site.requireConverged(all);
});

test('a service that is broken on all hosts restarts only with force', async () => {
  using site = await deployedSite();
  await assert.rejects(site.deploy(all, { values: { store: 'invalid' }, isForced: true }));
  await assert.rejects(site.deploy(all), { next: /--force/ });
  await site.deploy(all, { isForced: true });
  site.requireConverged(all);
});

test('an unchanged file does not undo `apply`', async () => {
  using site = await deployedSite();
  await site.deploy(all, { values: { mem: '512' } });
  site.containerSettings['mem'] = '2048';
  await site.deploy(all, { values: { mem: '512', cpus: '1' } });
  assert.deepEqual(site.containerSettings, { mem: '2048', cpus: '1' });
});

test('a worker joins and leaves without a restart, and gets the image from another host', async () => {
  using site = await deployedSite();
  assert.deepEqual((await site.deploy([4, ...all], { hasImage: false }))?.restarted, []);
  assert.partialDeepStrictEqual(site.requireConverged([4, ...all]).hosts[3], {
    seat: null,
    meshAddress: '10.230.0.4',
    pool: '10.231.4.0/24',
  });
  assert.ok(site.server(4).artifacts.has('images/first'));
  assert.deepEqual((await site.deploy(all))?.restarted, []);
  site.requireConverged(all);
});

test('if no machine has the image, one host builds it and the cluster uses the resulting tag', async () => {
  using site = new SimulatedSite();
  await site.deploy(all, { hasImage: false });
  assert.deepEqual(logged(site, /build|images/), ['1 build', '2 upload images/built', '3 upload images/built']);
  assert.equal(site.requireConverged(all).image.tag, 'built');
});

test("the host that builds the image gets the workstation's GOPROXY, and its progress is shown", async (t) => {
  t.mock.property(process, 'env', { ...process.env, GOPROXY: 'https://go.example.org' });
  using site = new SimulatedSite();
  await site.deploy(all, { hasImage: false });
  assert.ok(site.details.includes('192.0.2.1: modules from https://go.example.org'), site.details.join('\n'));
});

test('a host that joins during a change of the image gets both images', async () => {
  using site = await deployedSite();
  await site.deploy([...all, 4], { image: { tag: 'second', archive: '' } });
  assert.deepEqual(logged(site, /4 upload images|rollout/), ['4 upload images/second', '4 upload images/first', 'rollout']);
});

test('a dead and a live control host are replaced in one command', async () => {
  using site = await deployedSite();
  site.server(2).isOn = false;
  await site.deploy([3, 4, 5]);
  site.requireConverged([3, 4, 5]);
});

test("the other hosts accept a successor's advertisements before it takes part in the floating address", async () => {
  using site = new SimulatedSite();
  site.parts.push({
    ...floatingAddress,
    runsOn: ({ host }) => host.seat !== null,
    needs: () => ({}),
    health: async () => null,
    resources: ({ deployment: { hosts } }) => ({
      units: [{ name: 'vrrp.service', text: '[Install]\nWantedBy=multi-user.target\n', restartOn: hosts.map(({ address }) => address) }],
    }),
  });
  await site.deploy(all);
  site.server(3).isOn = false;
  await site.deploy([1, 2, 4]);
  assert.deepEqual(
    logged(site, /start .*vrrp/).map((line) => line[0]),
    ['1', '2', '4'],
  );
});

test('a host stays until the storage has healed, for as long as healing makes progress', async () => {
  using site = await deployedSite([...all, 4]);
  site.server(1).isOn = false;
  site.healedAtMs = Infinity;
  await assert.rejects(site.deploy([2, 3, 4]), { next: /192\.0\.2\.1 was not removed/ });
  site.server(1).isOn = true;
  site.requireConverged([...all, 4]);
  site.healedAtMs = site.nowMs + 60_000;
  await site.deploy([2, 3, 4]);
  assert.ok(Number(site.server(4).active.get('store.service')?.sinceMs) >= site.healedAtMs);
});

test("a broken host times out although the others' backlog keeps changing", async () => {
  using site = await deployedSite();
  site.members = [1, 2];
  site.healedAtMs = site.nowMs + 600_000;
  await assert.rejects(site.deploy(all), /192\.0\.2\.3: store: not a voter/);
  assert.ok(site.nowMs < site.healedAtMs);
});

test('an evicted host that returns joins as an empty one, and its data is set aside', async () => {
  using site = await deployedSite();
  site.server(1).isOn = false;
  const mountPoints = ['ceph', 'glusterfs/brick'].map((folder) => join(site.server(1).paths.data, folder));
  for (const folder of mountPoints) mkdirSync(join(folder, 'data'), { recursive: true });
  await site.deploy([2, 3, 4]);
  site.server(1).isOn = true;
  await site.deploy([...all, 4]);
  assert.partialDeepStrictEqual(site.requireConverged([...all, 4]).hosts.at(-1), { index: 5, name: 'host1', seat: null });
  assert.match(readdirSync(site.server(1).paths.data, { recursive: true }).join(), /removed-\d+\/replica-1/);
  for (const folder of mountPoints) assert.match(readdirSync(folder).join(), /^removed-\d+$/);
});

test('a host that has lost only its data folder is replaced', async () => {
  using site = await deployedSite();
  rmSync(site.server(3).paths.data, { recursive: true });
  await site.deploy(all);
  assert.partialDeepStrictEqual(site.requireConverged(all).hosts.at(-1), { index: 4, seat: 3, isInitial: false });
});

test('two lost control hosts are not replaced', async () => {
  using site = await deployedSite();
  site.reinstall(1);
  site.server(2).isOn = false;
  await assert.rejects(site.deploy([1, 3, 4]), { code: 'REGENT_QUORUM_LOST' });
  assert.deepEqual(site.log, []);
});

test('undeploy saves the keys first, and a later deploy has the same secrets although a host was lost', async () => {
  using site = await deployedSite();
  const { secrets } = site.server(1).facts;
  await site.undeploy(all);
  assert.equal(site.log[0], 'snapshot');
  site.reinstall(1);
  await site.deploy(all);
  site.requireConverged(all);
  assert.deepEqual(site.server(1).facts.secrets, secrets);
  await site.undeploy(all, true);
  assert.equal(existsSync(site.server(2).paths.data), false);
});

test('a plan is not applied if another deploy has run since it was made', async () => {
  using site = await deployedSite();
  const approve = async (): Promise<boolean> => (await site.deploy([...all, 4])) !== undefined;
  await assert.rejects(site.deploy(all, { version: '2', approve }), { code: 'REGENT_LOCKED' });
  assert.equal(site.requireConverged([...all, 4]).version, '1');
});
