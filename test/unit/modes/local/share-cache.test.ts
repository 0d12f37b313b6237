import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ShareCache } from '../../../../src/storage/gluster.ts';
import type { LocalCluster } from '../../../../src/modes/local/description.ts';
import { serviceNames } from '../../../../src/modes/local/host/services.ts';
import { planCluster, shareCacheOf, type HostState } from '../../../../src/modes/local/settings/settings.ts';
import { addStorageServices } from '../../../../src/modes/local/share/gluster/volume.ts';
import { trial } from './trial.ts';

const plan = (shareCache?: ShareCache, host: Partial<HostState> = {}): LocalCluster =>
  planCluster({ ...trial, isReplicated: true, shareCache }, { standing: null, former: null, taken: [], ...host });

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

test('replicated storage has no cache by default, and a running or stopped cluster keeps what it had', () => {
  assert.equal(shareCacheOf(plan()), 'off');
  for (const value of ['1s', 'off'] as const)
    for (const host of [{ standing: plan(value) }, { former: plan(value) }]) assert.equal(shareCacheOf(plan(undefined, host)), value);
});

test('share-cache changes a stopped cluster, and a running one refuses', () => {
  assert.equal(shareCacheOf(plan('1s', { former: plan('off') })), '1s');
  assert.equal(shareCacheOf(plan('off', { former: plan('1s') })), 'off');
  assert.throws(() => plan('1s', { standing: plan('off') }), /--share-cache: the cluster trial has off, not 1s/);
});

test('with 1s, each agent caches only names, as a server does', (t) => {
  assert.match(clientScripts(t, plan('1s'))['share-agent2'] ?? '', /--attribute-timeout=0 --entry-timeout=0\.15 /);
});

test('a folder accepts either value, also while it runs, and has no cache', () => {
  const host = { standing: null, former: null, taken: [] };
  const standing = planCluster({ ...trial, shareCache: '1s' }, host);
  assert.equal(shareCacheOf(planCluster({ ...trial, shareCache: '1s' }, { ...host, standing })), 'off');
});

test('without the cache, each agent has an uncached client', (t) => {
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
});
