/** This checkout against running clusters of the two oldest releases, and against the data that they wrote. Each has its own host. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { Snapshot } from '../../../src/domain/etcd/snapshots.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import type { LocalCluster } from '../../../src/targets/local/description.ts';
import { etcdctlOptions } from '../../../src/targets/local/control-plane/infra-etcd-snapshot.ts';
import { certifiedInfraEtcdOf } from '../../../src/targets/local/control-plane/infra-etcd.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { HostedCluster, tasksOf } from './hosted-cluster.ts';
import { prepareRelease, releaseCommits } from './releases.ts';
import { rollingUpgradeTests } from './rolling-upgrade.ts';
import { TestHost, thisCheckout, type Launcher } from './test-host.ts';

const releases = [
  { commit: '8e28db5', format: 1 },
  { commit: 'ebfde5d', format: 2 },
] as const;

interface Started {
  readonly token: string;
  readonly jupyterUrl: string;
  readonly inspectorUrl: string;
}

/** Runs the cell on standard input in a real kernel. The id is fixed, because saved variables are found by it. */
const runCell = `
import sys
from jupyter_client import KernelManager
manager = KernelManager(connection_file="/tmp/kernel-upgrade.json")
manager.start_kernel()
client = manager.client()
client.start_channels()
client.wait_for_ready()
for cell in ("%load_ext regent", sys.stdin.read()):
    client.execute_interactive(cell)
manager.shutdown_kernel(now=True)
`;

for (const { commit, format } of releases.filter((release) => releaseCommits.includes(release.commit))) {
  describe(`a cluster of release ${commit}`, () => {
    const name = `compat${format}${process.pid.toString(36)}`;
    const state = `/var/lib/regent/${name}`;
    const fileContent = randomBytes(100_000).toString('base64');
    let host: TestHost;
    let current: Launcher;
    let started: Started;
    let cluster: HostedCluster;
    let storedBefore: readonly string[];
    let snapshot: Snapshot;

    async function run(launcher: Launcher, [verb = '', ...args]: readonly string[], input = ''): Promise<string> {
      const { exitCode, stdout, stderr } = await launcher([verb, '--name', name, ...args], { input });
      assert.equal(exitCode, 0, `${verb}: ${stdout}${stderr}`);
      return stdout;
    }
    const json = async <T>(launcher: Launcher, ...args: string[]): Promise<T> => JSON.parse(await run(launcher, [...args, '--json'])) as T;
    const asRoot = (script: string): Promise<string> => run(current, ['ssh', '--root', `${name}-1`, '--', script]);
    const asUser = (script: string, input = ''): Promise<string> => run(current, ['ssh', `${name}-0`, '--', script], input);
    const inKernel = (cell: string): Promise<string> => asUser(`/opt/jupyter/bin/python -c ${shellQuote(runCell)}`, cell);
    const userKeys = (): Promise<string> => asRoot('etcdctl get --prefix app/');
    const cookieSecret = (): Promise<string> => asRoot('cat /etc/regent/jupyter_cookie_secret');

    /** The key file, the description, the secrets and the store's version key. */
    async function stored(): Promise<readonly string[]> {
      const description = readFileSync(host.path(`${state}/rig.json`), 'utf8');
      const parsed = JSON.parse(description) as LocalCluster;
      const access = etcdctlOptions(format === 1 ? parsed.infraEtcd : certifiedInfraEtcdOf(parsed, 'root'));
      const get = [`${thisCheckout}/.cache/bin/etcdctl`, ...access, 'get', '--prefix'].map(shellQuote).join(' ');
      const keys = await host.sh(`${get} /regent/${name}/secrets/; ${get} /regent/${name}/format`);
      assert.match(keys, /jupyter-token/);
      return [readFileSync(host.path(`${state}/key`), 'hex'), description, keys];
    }

    before(async () => {
      const checkout = await prepareRelease(commit);
      host = await TestHost.start('compat', { runsEarlierReleases: true });
      current = await host.install();
      const earlier = await host.install(checkout);
      started = await json(earlier, 'up', '--mem', '700');
      cluster = new HostedCluster(host, name, started.jupyterUrl, `${thisCheckout}/regent`);
      storedBefore = await stored();
      await asUser('cat > /shared/notebooks/data.txt', fileContent);
      await asRoot('etcdctl put app/early 1');
      if (format > 1) await inKernel('rates = {"a": 41}');
    });
    after(() => host.destroy());

    test('is shown by status, inspect, logs and docker', async () => {
      const text = await run(current, ['status']);
      assert.ok(text.includes(`${name}-2`), text);
      assert.doesNotMatch(text, /undefined|NaN/);
      assert.equal((await json<ClusterStatus>(current, 'status')).containers.length, 3);
      assert.equal((await run(current, ['inspect'])).trim(), started.inspectorUrl);
      assert.match(await run(current, ['logs', 'daemon']), /daemon started/);
      assert.match(await run(current, ['docker', 'ps']), /regent-node/);
    });

    test('takes a snapshot', async () => {
      ({ snapshot } = await json<{ snapshot: Snapshot }>(current, 'snapshot'));
      assert.equal(Number(await asRoot(`stat -c %s /shared/.regent/snapshots/${snapshot.file}`)), snapshot.bytes);
    });

    if (format === 1) {
      test('refuses the commands that it does not support, and names the fix', async () => {
        const commands = ['pause', 'resume', 'drain agent1', 'undrain agent1', 'scale 5', 'rebalance', 'rotate', 'recover --yes'];
        for (const line of ['up', 'verify', 'chaos kill-leader', ...commands]) {
          const { exitCode, stdout, stderr } = await current([...line.split(' '), '--name', name, '--json']);
          assert.equal(exitCode, 1, `${line}: ${stderr}`);
          assert.match(stdout, /REGENT_OLDER_CONTAINERS/, line);
          assert.ok(stderr.includes(`./regent upgrade --name ${name}`), `${line}: ${stderr}`);
        }
      });
    } else {
      test('is verified, and can be paused', async () => {
        const { stdout, stderr } = await current(['verify', '--name', name, '--json']);
        const { conditions = [] } = JSON.parse(stdout) as { conditions?: readonly { id: string; ok: boolean }[] };
        // C6 may find the stale reads of that release's share.
        const passed = conditions.filter(({ id, ok }) => ok && id !== 'C6').map(({ id }) => id);
        assert.deepEqual(passed, ['C1', 'C2', 'C3', 'C4', 'C5', 'C7', 'C8', 'C9'], stdout + stderr);
        assert.deepEqual(await json(current, 'pause'), { name, paused: true });
        assert.deepEqual(await json(current, 'resume'), { name, paused: false });
      });
    }

    test('is shown an upgrade plan with one restart', async () => {
      assert.match(await run(current, ['upgrade', '--dry-run']), /from an earlier release .*\(restart\).*nothing was changed/s);
    });

    test('is not migrated by any of these commands', async () => {
      assert.deepEqual(await stored(), storedBefore);
    });

    if (format > 1) {
      test('keeps its containers when up runs and the daemon restarts from this checkout', async () => {
        const earlier = await json<ClusterStatus>(current, 'status');
        await run(current, ['up']);
        await host.sh(`sv kill /run/regent/${name}/service/daemon`);
        assert.deepEqual(tasksOf(await cluster.healthy(({ pid }) => pid !== earlier.pid)), tasksOf(earlier));
      });
    }

    test('keeps its etcd keys, files, tokens and settings through an upgrade', async () => {
      const cookie = await cookieSecret();
      await asRoot('etcdctl put app/late 2');
      // The upgrade from the oldest release is killed once the cluster has stopped.
      if (format === 1)
        await host.sh(`${shellQuote(cluster.launcher)} upgrade --name ${name} &
          while [ -e /run/regent/${name}/regent.yaml ]; do kill -0 $!; sleep 0.1; done; kill -KILL $!`);
      await run(current, ['upgrade']);
      const { version, commandVersion } = await cluster.status();
      assert.equal(version, commandVersion);
      const upgraded = await json<Started>(current, 'up');
      assert.equal(await userKeys(), 'app/early\n1\napp/late\n2\n');
      assert.equal(upgraded.token, started.token);
      assert.equal(new URL(upgraded.inspectorUrl).search, new URL(started.inspectorUrl).search);
      assert.equal(await cookieSecret(), cookie);
      assert.equal(await cluster.download('data.txt'), fileContent);
      assert.match(readFileSync(host.path(`/run/regent/${name}/regent.yaml`), 'utf8'), /^mem: 700$/m);
      await run(current, ['verify']);
    });

    if (format > 1) {
      test('has its saved kernel variables after the upgrade', async () => {
        assert.match(await inKernel('print("rate", rates["a"] + 1)'), /rate 42/);
      });
    }

    test('restores a snapshot from before the upgrade', async () => {
      await run(current, ['recover', '--snapshot', snapshot.file, '--yes']);
      assert.equal(await userKeys(), 'app/early\n1\n');
    });

    if (format > 1) rollingUpgradeTests(() => cluster);
  });
}
