/** What the preflight requires of hosts for Regent's own storage. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Facts } from '../../../../src/modes/servers/facts.ts';
import { describeError } from '../../../../src/util/output.ts';
import { SimulatedSite, type DeployOptions } from './simulated-site.ts';

const withStore = (storeMib: number): DeployOptions => ({ ceph: { folder: '/opt/ceph', storeMib } });
const siteStorage: DeployOptions = { values: { storage: '/srv/site' } };
const free = (data: number, store = data): Partial<Facts> => ({ freeMib: { install: 10_000, data, store } });

async function refusal(site: SimulatedSite, options: DeployOptions, numbers = [1, 2, 3]): Promise<string> {
  const text = await site.deploy(numbers, options).then(() => assert.fail('the deploy succeeded'), describeError);
  assert.deepEqual(site.log, []);
  return text;
}

test("Linux 6.1 is refused, also on a worker, but not with a site's storage", async () => {
  using site = new SimulatedSite();
  site.server(4).overrides = { kernel: '6.1.0-40-amd64' };
  const text = await refusal(site, withStore(4_096), [1, 2, 3, 4]);
  assert.match(text, /^regent: 192\.0\.2\.4: CephFS needs Linux 6\.6 .*6\.1\.0-40-amd64\s+.*install linux-image-6\.12-amd64/);
  await site.deploy([1, 2, 3, 4], siteStorage);
  site.requireConverged([1, 2, 3, 4]);
});

test("clocks must agree within half a second, but not with a site's storage", async () => {
  using site = new SimulatedSite();
  site.server(3).overrides = { clockAheadMs: { least: 720, most: 760 } };
  assert.match(await refusal(site, withStore(4_096)), /^regent: 192\.0\.2\.3: clock skew: it is 0\.7 s ahead.*\s+Synchronize/);
  await site.deploy([1, 2, 3], siteStorage);
  site.requireConverged([1, 2, 3]);
});

test('a control host needs room for its store beside the other data, and a worker does not', async () => {
  using site = new SimulatedSite();
  for (const number of [3, 4]) site.server(number).overrides = free(7_167);
  const text = await refusal(site, withStore(4_096), [1, 2, 3, 4]);
  assert.match(text, /^regent: 192\.0\.2\.3: .*7167 MiB free, but needs 7168 MiB\s+.*4096 MiB of it: see storage-size/);
  site.server(3).overrides = free(7_168);
  await site.deploy([1, 2, 3, 4], withStore(4_096));
  site.requireConverged([1, 2, 3, 4]);
});

test('a disk that is mounted for the store needs room for only the store', async () => {
  using site = new SimulatedSite();
  site.server(3).overrides = { ...free(10_000, 4_095), hasStoreDisk: true };
  assert.match(await refusal(site, withStore(4_096)), /\.3: the disk of \/var\/lib\/\S+\/ceph has 4095 MiB free, but needs 4096 MiB/);
  site.server(3).overrides = { ...free(3_072, 4_096), hasStoreDisk: true };
  await site.deploy([1, 2, 3], withStore(4_096));
  site.requireConverged([1, 2, 3]);
});

test('a store that exists needs room only for its growth', async () => {
  using site = new SimulatedSite();
  await site.deploy([1, 2, 3], withStore(4_096));
  site.server(2).overrides = free(100);
  site.server(3).overrides = { ...free(100, 100), hasStoreDisk: true };
  await site.deploy([1, 2, 3], withStore(4_096));
  assert.match(await refusal(site, withStore(5_120)), /\.2: .*needs 4096 MiB.*\.3: .*needs 1024 MiB/s);
  site.server(2).overrides = free(4_096);
  site.server(3).overrides = { ...free(100, 1_024), hasStoreDisk: true };
  await site.deploy([1, 2, 3], withStore(5_120));
  assert.equal(site.requireConverged([1, 2, 3]).ceph?.storeMib, 5_120);
});

test('a worker needs room for a whole store before it replaces a control host', async () => {
  using site = new SimulatedSite();
  await site.deploy([1, 2, 3, 4], withStore(4_096));
  site.server(4).overrides = free(5_000);
  assert.match(await refusal(site, withStore(4_096), [1, 2, 4]), /\.4: .*5000 MiB free, but needs 7168 MiB/);
});
