/** Notebooks on servers read a PostgreSQL server, which runs on the site's workstation. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { singleQuote } from '../../../src/util/shell.ts';
import { clientWheels, connectPostgres, readPostgres, salesRows, salesSql } from '../../support/data-servers.ts';
import { startPostgres } from '../../support/postgres.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { siteAddress } from './site/network.ts';
import { until } from '../../support/deadline.ts';

const host = 'db.site.test';

/** @param meanwhile runs once the database is allowed, and resolves to the client that reads it */
export async function checkDatabase(cluster: DeployedCluster, client: JupyterClient, meanwhile = async () => client): Promise<void> {
  const { site, name } = cluster;
  const enter = ['nsenter', '--net', `--target=${site.workstation.namespace.pid}`];
  await using postgres = await startPostgres({ port: 5432, address: siteAddress(2), names: [host], enter });
  await postgres.sql(salesSql);
  const [wheel = ''] = await clientWheels('postgres');
  await client.request('PUT', '/api/contents/driver.zip', { type: 'file', format: 'base64', content: readFileSync(wheel, 'base64') });
  const code = `import sys, tempfile, zipfile
sys.path.append(tempfile.mkdtemp())
zipfile.ZipFile("/shared/notebooks/driver.zip").extractall(sys.path[-1])
password = "${postgres.password}"${connectPostgres(host, 5432, postgres)}${readPostgres}`;

  const resolvers = await site.onAll('cat /etc/resolv.conf');
  // A cluster of 0.5.0 or earlier has only the proxy until its operator opts in.
  const isRouted = (await site.server(1).host.run(['systemctl', 'is-enabled', `regent-${name}-egress`])).exitCode === 0;
  if (!isRouted) await cluster.deploy({ 'egress-mode': 'routed' });
  await site.onAll(`echo '${siteAddress(2)} ${host}' >>/etc/hosts`);
  try {
    await cluster.run('apply', '--egress', `${host}:5432`);
    const reader = await meanwhile();
    // Each container is on another host, which has its own router.
    const probe = `nc -zw 20 ${host} 5432 && ! nc -vzw 20 ${host} 5433 2>&1 && regent-egress`;
    for (const k of [0, 1, 2]) {
      // `apply` only warns about a host that is slow to confirm.
      const output = await until(
        `${name}-${k} reaches the database`,
        () => cluster.run('ssh', `${name}-${k}`, probe).catch(() => null),
        60_000,
        1_000,
      );
      assert.match(output, /refused.*db\.site\.test:5433 is not listed/s);
    }
    assert.equal(await reader.runCell(code), salesRows);
    assert.deepEqual(await site.onAll('cat /etc/resolv.conf'), resolvers);
  } finally {
    await site.onAll(`sed -i ${singleQuote(`/ ${host}$/d`)} /etc/hosts`);
    await cluster.run('apply', '--egress', 'none');
  }
}
