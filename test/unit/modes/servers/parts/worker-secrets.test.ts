import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Secrets } from '../../../../../src/modes/servers/deployment.ts';
import { parts } from '../../../../../src/modes/servers/parts.ts';
import { hostPaths } from '../../../../../src/modes/servers/paths.ts';
import { divideSecrets } from '../../../../../src/modes/servers/plan/secrets.ts';
import { deploymentOf, hostOf } from '../engine-fixtures.ts';
import { deployedSite } from '../simulated-site.ts';

const worker = hostOf(4, null);
const values = { 'infra-etcd-login': '/files/infra-etcd-login', 'mesos-secret-file': '/files/mesos-secret-file' };
const deployment = deploymentOf({ hosts: [hostOf(1), hostOf(2), hostOf(3), worker], values });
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
    ['etcd/calico', 'file/infra-etcd-login', 'mesh/4', 'mesos/agent', 'mesos/api/4', 'zookeeper/client'],
  );
  assert.deepEqual(secretsFor(hostOf(1)), secrets);
});

test('its share of the secrets yields the same files and units as all of them', () => {
  const placement = { deployment, host: worker, paths: hostPaths('lab') };
  const needed = Object.fromEntries(Object.entries(secrets).filter(([name]) => !['key-file', 'file/mesos-secret-file'].includes(name)));
  for (const part of parts.filter(({ runsOn }) => runsOn(placement)))
    assert.deepEqual(part.resources({ ...placement, secrets: secretsFor(worker) }), part.resources({ ...placement, secrets: needed }));
});

test('a deploy sends a secret that no part shares only to control hosts, and to a host once it becomes one', async () => {
  using site = await deployedSite([1, 2, 3, 4]);
  await site.deploy([1, 2, 3, 4]);
  assert.deepEqual([[...site.server(1).receivedSecrets], [...site.server(4).receivedSecrets]], [['store'], []]);
  await site.deploy([1, 2, 4]);
  assert.deepEqual([...site.server(4).receivedSecrets], ['store']);
});
