import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Host, Secrets } from '../../../../../src/modes/servers/deployment.ts';
import { parts } from '../../../../../src/modes/servers/parts.ts';
import { storage } from '../../../../../src/modes/servers/parts/storage.ts';
import { hostPaths } from '../../../../../src/modes/servers/paths.ts';
import { divideSecrets } from '../../../../../src/modes/servers/plan/secrets.ts';
import { deploymentOf, hostOf } from '../engine-fixtures.ts';
import { deployedSite } from '../simulated-site.ts';

const worker = hostOf(4, null);
const values = { 'infra-etcd-login': '/files/infra-etcd-login', 'mesos-secret-file': '/files/mesos-secret-file' };
const ceph = { folder: '/opt/ceph', storeMib: 4_096 };
const deployment = deploymentOf({ hosts: [hostOf(1), hostOf(2), hostOf(3), worker], values, ceph });
let secrets: Secrets = Object.fromEntries(Object.keys(values).map((flag) => [`file/${flag}`, btoa(`content of ${flag}`)]));
for (const part of parts) secrets = { ...(await part.createSecrets?.(deployment, secrets)), ...secrets };
const secretsFor = divideSecrets(secrets, parts);

test("a host that only runs containers gets neither the CA's key nor a secret of another host or service", () => {
  const sent = Object.values(secretsFor(worker)).join('\n');
  const { privateKey } = JSON.parse(secrets['cluster-ca'] ?? '') as { readonly privateKey: string };
  assert.ok(!sent.includes(privateKey.split('\n')[1] ?? ''));
  assert.deepEqual(
    Object.keys(secrets)
      .filter((name) => sent.includes(secrets[name] ?? ''))
      .sort(),
    ['ceph/client', 'etcd/calico', 'file/infra-etcd-login', 'mesh/4', 'mesos/agent', 'mesos/api/4', 'zookeeper/client'],
  );
  assert.deepEqual(secretsFor(hostOf(1)), secrets);
});

test('its share of the secrets yields the same files and units as all of them', () => {
  const placement = { deployment, host: worker, paths: hostPaths('lab') };
  const withheld = /^(key-file|file\/mesos-secret-file|ceph\/(mon|osd|mds|admin))$/;
  const needed = Object.fromEntries(Object.entries(secrets).filter(([name]) => !withheld.test(name)));
  for (const part of parts.filter(({ runsOn }) => runsOn(placement)))
    assert.deepEqual(part.resources({ ...placement, secrets: secretsFor(worker) }), part.resources({ ...placement, secrets: needed }));
});

test("a worker's keyring has only the key of the share's client, and it runs no server of Ceph", () => {
  const storageOf = (host: Host): { readonly entities: readonly string[]; readonly units: readonly string[] } => {
    const { files = [], units = [] } = storage.resources({ deployment, host, paths: hostPaths('lab'), secrets: secretsFor(host) });
    const keyring = String(files.find(({ path }) => path.endsWith('/keyring'))?.content);
    return { entities: keyring.match(/(?<=^\[).*(?=\]$)/gm) ?? [], units: units.map(({ name }) => name) };
  };
  assert.deepEqual(storageOf(worker), { entities: ['client.share'], units: ['regent-lab-storage-keeper.service'] });
  assert.partialDeepStrictEqual(storageOf(hostOf(1)).entities, ['mon.', 'client.admin', 'client.share', 'osd.0', 'mds.replica0']);
});

test('a deploy sends a secret that no part shares only to control hosts, and to a host once it becomes one', async () => {
  using site = await deployedSite([1, 2, 3, 4]);
  await site.deploy([1, 2, 3, 4]);
  assert.deepEqual([[...site.server(1).receivedSecrets], [...site.server(4).receivedSecrets]], [['store'], []]);
  await site.deploy([1, 2, 4]);
  assert.deepEqual([...site.server(4).receivedSecrets], ['store']);
});
