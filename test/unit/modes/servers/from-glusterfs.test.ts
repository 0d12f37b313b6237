/** Moves a simulated cluster from GlusterFS to CephFS. The copy itself runs in the servers' journey. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Part } from '../../../../src/modes/servers/part.ts';
import { unitName } from '../../../../src/modes/servers/paths.ts';
import { toUpgrade } from '../../../../src/modes/servers/workstation/upgrade.ts';
import { all as allTier } from '../../../support/tags.ts';
import { SimulatedSite, type DeployOptions } from './simulated-site.ts';

const all = [1, 2, 3];
const onGlusterfs: DeployOptions = { version: '0.8.0', hasGlusterfs: true };
const onCeph: DeployOptions = { version: '2' };
const unit = (name: string): string => unitName('lab', name);
const isChange = (pattern: RegExp) => (line: string) => pattern.test(line);

const partWith = (name: string, unitOf: (hasCeph: boolean) => string): Part => ({
  name,
  runsOn: () => true,
  resources: ({ deployment }) => ({ units: [{ name: unit(unitOf(deployment.ceph !== undefined)), text: 'WantedBy=multi-user.target\n' }] }),
});

/** Its daemon refuses to start on CephFS unless that has the compared files and the earlier orders. */
async function glusterfsSite(): Promise<SimulatedSite> {
  const site = new SimulatedSite();
  site.parts.push(
    partWith('storage', (hasCeph) => (hasCeph ? 'ceph' : 'glusterd')),
    partWith('share', () => 'share'),
    {
      ...partWith('daemon', () => 'daemon'),
      async prepare({ deployment }) {
        if (deployment.ceph === undefined) return;
        assert.match(site.cephfs, /compared|in use/);
        site.cephfs = 'in use';
      },
    },
    partWith('gateway', () => 'gateway'),
  );
  await site.deploy(all, onGlusterfs);
  for (const number of all) site.server(number).brick = { mib: 1_000, files: 5_000 };
  site.orders = { commands: { isPaused: false, drained: ['host3'], size: 5 } };
  return site;
}

function assertMoved(site: SimulatedSite, numbers = all): void {
  site.requireConverged(numbers);
  assert.equal(site.cephfs, 'in use');
  for (const { facts, active } of numbers.map((number) => site.server(number))) {
    assert.deepEqual([facts.record?.move, facts.record?.release.formats], [undefined, { ceph: 1 }]);
    assert.deepEqual([active.has(unit('glusterd')), active.has(unit('gateway'))], [false, true]);
  }
}

/** Interrupts the move after each of its changes. */
async function atEveryStep(afterwards: (site: SimulatedSite) => Promise<void>): Promise<void> {
  for (let count = 1; ; count += 1) {
    using site = await glusterfsSite();
    site.interruptAfter = count;
    const failure = await site.deploy(all, onCeph).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure === null) return assert.ok(count > 50);
    if (site.log.length < count) throw failure;
    const place = site.log.at(-1);
    site.interruptAfter = Infinity;
    await afterwards(site).catch((cause: unknown) => Promise.reject(new Error(`interrupted after ${count}: ${place}`, { cause })));
  }
}

test('a running cluster saves its state, stops from the top down, and starts on the compared copy', async () => {
  using site = await glusterfsSite();
  let steps: readonly string[] = [];
  const report = await site.deploy(all, { ...onCeph, approve: (shown) => Boolean((steps = shown)) });
  assertMoved(site);
  assert.match(steps.join('\n'), /glusterfs-client rsync.*\n[^]*copy 5000 files \(1000 MiB\).*\n.*Jupyter is down for about \d+ minutes/);
  assert.doesNotMatch(steps.join('\n'), /at a time/);
  assert.match(report?.notes.join() ?? '', /rm -rf \/var\/lib\/regent-lab\/glusterfs$/);
  const order = [/await work/, /stop .*gateway/, /save state/, /teardown/, /stop .*share/, /stop .*glusterd/, /\.1 copy/, /\.2 compare/];
  const positions = order.map((pattern) => site.log.findIndex(isChange(pattern)));
  assert.deepEqual(
    positions,
    positions.filter((position) => position >= 0).toSorted((a, b) => a - b),
  );
  assert.deepEqual(site.orders?.commands.drained, ['host3']);
  assert.deepEqual((await site.deploy(all, onCeph))?.changes, []);
});

test('an interrupted move resumes with `upgrade`, and keeps the drains and the size', () =>
  atEveryStep(async (site) => {
    const isFinished = all.some((number) => site.server(number).facts.record?.settled?.deployment.ceph !== undefined);
    await site.deploy(all, { ...onCeph, approve: (steps, plan) => isFinished || toUpgrade(plan, steps).strategy === 'restart' });
    assertMoved(site);
    assert.equal(site.orders?.commands.size, 5);
  }));

test('an interrupted move resumes after an undeploy', allTier, () =>
  atEveryStep(async (site) => {
    await site.undeploy(all);
    await site.deploy(all, onCeph);
    assertMoved(site);
  }),
);

test('work that starts just before the stop reopens the gateways, and is awaited', async () => {
  using site = await glusterfsSite();
  site.lateWork = 1;
  await site.deploy(all, onCeph);
  assert.deepEqual(
    site.log
      .filter(isChange(/await work|teardown|\.1 (start|stop) .*gateway/))
      .slice(0, 7)
      .map((line) => /await|teardown|start|stop/.exec(line)?.[0]),
    ['start', 'await', 'stop', 'start', 'await', 'stop', 'teardown'],
  );
});

test('the cluster keeps serving if its state cannot be saved', async () => {
  using site = await glusterfsSite();
  site.failing = 'save state';
  await assert.rejects(site.deploy(all, onCeph), /save state/);
  for (const { facts, active } of all.map((number) => site.server(number)))
    assert.deepEqual([facts.record?.state, active.has(unit('gateway'))], ['running', true]);
});

test('a copy that differs starts no daemon, and leaves the formats that the earlier release accepts', async () => {
  using site = await glusterfsSite();
  site.failing = '192.0.2.2 compare';
  await assert.rejects(site.deploy(all, onCeph), /cannot move the share to CephFS/);
  for (const { facts, enabled } of all.map((number) => site.server(number)))
    assert.deepEqual([facts.record?.release.formats, enabled.has(unit('daemon'))], [{}, false]);
});

test('the move also replaces a dead control host, from the two other bricks', async () => {
  using site = await glusterfsSite();
  site.server(1).isOn = false;
  await site.deploy([4, 2, 3], onCeph);
  assertMoved(site, [4, 2, 3]);
});

test('a live host hands over its brick before it is removed', async () => {
  using site = await glusterfsSite();
  await site.deploy([4, 2, 3], onCeph);
  assertMoved(site, [4, 2, 3]);
  assert.deepEqual([site.log.filter(isChange(/ serve/)).length, site.server(1).active.size], [3, 0]);
});

test('undeploy unmounts the share before it stops GlusterFS', async () => {
  using site = await glusterfsSite();
  // This release has no storage part for such a deployment.
  site.parts.splice(2, 1, { ...partWith('storage', () => 'ceph'), runsOn: ({ deployment }) => deployment.ceph !== undefined });
  await site.undeploy(all);
  assert.ok(site.log.findLastIndex(isChange(/stop .*share/)) < site.log.findIndex(isChange(/stop .*glusterd/)));
});

test('the plan refuses a single brick, and a store that is too small, before it changes anything', async () => {
  using site = await glusterfsSite();
  site.server(1).brick = { mib: 9_000, files: 1 };
  for (const number of [2, 3]) site.server(number).brick = null;
  await assert.rejects(site.deploy(all, onCeph), /1 of the control hosts have the GlusterFS brick[^]*storage-size to at least 15G/);
  assert.deepEqual(site.log, []);
});

test('`upgrade` accepts a new storage-size, but no other change', async () => {
  using site = await glusterfsSite();
  const upgrade = (values: Readonly<Record<string, string>>): Promise<unknown> =>
    site.deploy(all, { ...onCeph, values, approve: (steps, plan) => toUpgrade(plan, steps).strategy === 'restart' });
  await assert.rejects(upgrade({ 'storage-size': '4096', mem: '512' }), /also changes hosts or settings/);
  await upgrade({ 'storage-size': '4096' });
  assertMoved(site);
});
