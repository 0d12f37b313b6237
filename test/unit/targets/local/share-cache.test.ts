import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ShareCache } from '../../../../src/provision/storage.ts';
import type { LocalCluster } from '../../../../src/targets/local/description.ts';
import { serviceNames } from '../../../../src/targets/local/host/services.ts';
import { planCluster, shareCacheOf, type HostState } from '../../../../src/targets/local/settings/settings.ts';
import { clientAddresses, resolveShareService } from '../../../../src/targets/local/share/gluster/clients.ts';
import { addStorageServices } from '../../../../src/targets/local/share/gluster/volume.ts';
import { trial } from './trial.ts';

const plan = (shareCache?: ShareCache, host: Partial<HostState> = {}): LocalCluster =>
  planCluster({ ...trial, shareCache }, { standing: null, former: null, taken: [], ...host });

/** The scripts of the storage clients by service, with /RUN for the cluster's run folder. */
function clientScripts(t: TestContext, cluster: LocalCluster): Readonly<Record<string, string>> {
  const runDir = mkdtempSync(join(tmpdir(), 'regent-share-'));
  t.after(() => rmSync(runDir, { recursive: true }));
  const services = join(runDir, 'service');
  addStorageServices({ ...cluster, runDir, logDir: runDir }, services);
  const read = (name: string): string =>
    readFileSync(join(services, name, 'run'), 'utf8')
      .replaceAll(runDir, '/RUN')
      .replaceAll(cluster.runDir, '/RUN');
  const names = serviceNames(services).filter((name) => name.startsWith('share-'));
  return Object.fromEntries(names.map((name) => [name, read(name)]));
}

test('only a new cluster gets the cache by default; a running or stopped one keeps what it had', () => {
  assert.equal(plan().shareCache, true);
  assert.equal(plan(undefined, { hasData: true }).shareCache, undefined);
  for (const before of [plan('on'), plan('off')])
    for (const host of [{ standing: before }, { former: before }])
      assert.equal(plan(undefined, { ...host, hasData: true }).shareCache, before.shareCache);
});

test('share-cache changes a stopped cluster, and a running one refuses', () => {
  assert.equal(plan('on', { former: plan('off') }).shareCache, true);
  assert.equal(plan('off', { former: plan('on') }).shareCache, undefined);
  assert.throws(() => plan('on', { standing: plan('off') }), /--share-cache: the cluster trial has off, not on/);
  assert.throws(() => plan('off', { standing: plan('on') }), /--share-cache: the cluster trial has on, not off/);
});

test('a new cluster buffers writes and has the cache of on, while an existing one keeps its value', (t) => {
  assert.equal(shareCacheOf(plan()), 'buffered');
  const script = clientScripts(t, plan())['share-host'] ?? '';
  assert.match(script, /write-behind\.aggregate-size/);
  assert.equal(script.replaceAll(/ \S+write-behind\S+/g, ''), clientScripts(t, plan('on'))['share-host']);
  for (const value of ['buffered', 'on', '1s', 'off'] as const) {
    assert.equal(shareCacheOf(plan(undefined, { former: plan(value), hasData: true })), value);
    assert.equal(shareCacheOf(plan(value, { former: plan(), hasData: true })), value);
  }
});

test('1s is kept, and caches for less than a second in the one client', (t) => {
  assert.equal(shareCacheOf(plan(undefined, { former: plan('1s'), hasData: true })), '1s');
  assert.equal(plan('on', { former: plan('1s') }).hasWriteBehind, undefined);
  assert.throws(() => plan('on', { standing: plan('1s') }), /the cluster trial has 1s, not on/);
  assert.match(clientScripts(t, plan('1s'))['share-host'] ?? '', /--attribute-timeout=0\.9 --entry-timeout=0\.9 /);
  assert.match(clientScripts(t, plan('on'))['share-host'] ?? '', /--attribute-timeout=600 --entry-timeout=600 /);
});

test('with the cache, one client serves every agent, and the volume admits no other', (t) => {
  const cluster = plan('on');
  const scripts = clientScripts(t, cluster);
  assert.deepEqual(Object.keys(scripts), ['share-host']);
  assert.deepEqual(
    [...(scripts['share-host'] ?? '').matchAll(/mount --bind \S+ \/RUN\/agents\/(\w+)\/storage\/share/g)].map(([, agent]) => agent),
    ['agent1', 'agent2', 'agent3'],
  );
  assert.deepEqual(clientAddresses(cluster), [cluster.hostAddress]);
});

test("with the cache, the released name of an agent's client selects the one client's log", () => {
  const names = ['share-agent2', 'share-agent4', 'share-host', 'share'];
  const resolved = (cluster: LocalCluster): readonly string[] => names.map((name) => resolveShareService(cluster, name));
  assert.deepEqual(resolved(plan('on')), ['share-host', 'share-agent4', 'share-host', 'share']);
  assert.deepEqual(resolved(plan('off')), names);
});

test('without the cache, each agent has the uncached client of release 0.3.0', (t) => {
  const cluster = plan('off');
  const scripts = clientScripts(t, cluster);
  assert.deepEqual(Object.keys(scripts).toSorted(), ['share-agent1', 'share-agent2', 'share-agent3']);
  assert.match(
    scripts['share-agent2'] ?? '',
    /nsenter --net=\S+trial-agent2 .* '10.50.0.12 10.50.0.11 10.50.0.13' \/RUN\/agents\/agent2\/raw-share /,
  );
  assert.match(
    scripts['share-agent2'] ?? '',
    /=- --auto-invalidation=yes --attribute-timeout=0 --entry-timeout=0 --negative-timeout=0 --volfile-id/,
  );
  assert.deepEqual(clientAddresses(cluster), ['10.50.0.11', '10.50.0.12', '10.50.0.13']);
});
