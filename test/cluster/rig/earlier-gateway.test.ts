/** After an upgrade of the checkout, runit restarts the gateway of a running 8e28db5 cluster with that release's command line. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterPaths } from '../../../src/targets/local/description.ts';
import { ask, Upstream } from '../../contract/gateway/fixtures.ts';
import { TestEtcd, start, type Program } from '../../contract/servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { until, within } from '../../support/deadline.ts';
import { clusterName } from '../../support/cluster-name.ts';

test("the gateway follows a format 1 cluster's unsigned routes, only from its etcd and into its pool", async (t) => {
  const name = clusterName('gw');
  const { run } = clusterPaths(name);
  const etcd = await TestEtcd.start();
  t.after(() => etcd.stop());
  const jupyter = await Upstream.start('leader');
  t.after(() => jupyter.close());
  mkdirSync(run, { recursive: true });
  t.after(() => rmSync(run, { recursive: true }));
  await etcd.client.put(`/regent/${name}/exposure`, JSON.stringify(jupyter.under(1)));

  const startGateway = (port: number, pool: string, infraEtcd: readonly string[]): Program => {
    writeFileSync(join(run, 'rig.json'), JSON.stringify({ name, subnet: pool, pool, infraEtcd }));
    const args = ['--name', name, '--etcd', etcd.url, '--listen', `127.0.0.1:${port}`, '--wait-ms', '200', '--id', String(port)];
    const gateway = start(process.execPath, [join(import.meta.dirname, '../../../src/gateway/main.ts'), ...args]);
    t.after(() => gateway.child.kill('SIGKILL'));
    return gateway;
  };

  const port = await freePort();
  startGateway(port, '127.0.0.0/24', [etcd.url]);
  await until('Jupyter answers', async () => (await ask(port, '/').catch(() => null))?.body.includes('"name":"leader"'));

  const otherPort = await freePort();
  startGateway(otherPort, '127.0.1.0/24', [etcd.url]);
  await until('the gateway has read the route', () => etcd.client.get(`/regent/${name}/gateway/${otherPort}`));
  assert.equal((await ask(otherPort, '/')).status, 503);

  assert.equal(await within('the gateway exits', startGateway(await freePort(), '127.0.0.0/24', []).ended), 2);
});
