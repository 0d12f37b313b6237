/** Loses the whole cluster, so no user works meanwhile. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defaultSocketPath } from '../../../../src/api/socket-path.ts';
import { command } from '../../../../src/util/process.ts';
import type { DeployedCluster, DeployResult } from '../../hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../../hosts/site/jupyter-client.ts';
import { checkDatabase } from '../../hosts/database-checks.ts';
import { effectiveValues } from '../../../support/effective-settings.ts';

/** The database is allowed by `apply` before the backup, and read after a restore from the unchanged cluster.yaml. */
export async function checkRestore(cluster: DeployedCluster, client: JupyterClient): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  await checkDatabase(cluster, client, async () => {
    const read = () => effectiveValues((...args) => cluster.run(...args));
    const original = await read();
    assert.partialDeepStrictEqual(original, { 'egress-mode': 'routed', egress: 'db.site.test:5432' });
    await purgeAndRestore(cluster);
    assert.deepEqual(await read(), original);
    return cleanup.use(await cluster.client({ slowdown: 4 }));
  });
}

async function purgeAndRestore(cluster: DeployedCluster): Promise<void> {
  const { name, url, site } = cluster;
  const inContainer = (script: string): Promise<string> => cluster.run('ssh', `${name}-0`, '--', script);
  const read = 'sha256sum /shared/notebooks/restored.bin && etcdctl get --print-value-only soak/restore';
  await inContainer('head -c 9M /dev/urandom >/shared/notebooks/restored.bin && etcdctl put soak/restore kept');
  const original = await inContainer(read);

  const { host } = (await cluster.activeDaemon())?.server ?? assert.fail('no daemon is active');
  await host.sh(`RESTIC_PASSWORD=soak regent backup --socket ${defaultSocketPath(name)} --repository /srv/backups`);
  const [repository, passwordFile] = [join(site.workstation.home, 'backups'), join(site.workstation.home, 'password')];
  await command('cp', ['--recursive', '--no-target-directory', host.path('/srv/backups'), repository]);
  writeFileSync(passwordFile, 'soak');
  const restore = ['restore', '--repository', repository, '--password-file', passwordFile, '--json'];
  assert.match((await cluster.attempt(...restore)).stdout, /REGENT_CLUSTER_EXISTS/);

  await cluster.run('undeploy', '--purge', '--yes');
  for (const server of site.servers) assert.equal(await server.host.sh(`find /etc /opt /var/lib -name 'regent-${name}*'`), '');
  assert.equal((JSON.parse(await cluster.run(...restore)) as DeployResult).url, url);
  assert.equal(await inContainer(read), original);
  await cluster.verify();
}
