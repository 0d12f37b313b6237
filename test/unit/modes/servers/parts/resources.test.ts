import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { settingsOf, type Deployment, type Secrets } from '../../../../../src/modes/servers/deployment.ts';
import type { Part, Resources } from '../../../../../src/modes/servers/part.ts';
import { parts } from '../../../../../src/modes/servers/parts.ts';
import { daemon } from '../../../../../src/modes/servers/parts/daemon.ts';
import { firewall } from '../../../../../src/modes/servers/parts/firewall.ts';
import { gateway } from '../../../../../src/modes/servers/parts/gateway.ts';
import { infraEtcd } from '../../../../../src/modes/servers/parts/infra-etcd.ts';
import { mesh, meshMtu } from '../../../../../src/modes/servers/parts/mesh.ts';
import { share } from '../../../../../src/modes/servers/parts/share.ts';
import { storage } from '../../../../../src/modes/servers/parts/storage.ts';
import { hostPaths } from '../../../../../src/modes/servers/paths.ts';
import { deploymentOf, hostOf } from '../engine-fixtures.ts';

const paths = hostPaths('lab');
const ceph = { folder: '/opt/regent-lab/engines/ceph-1', storeMib: 4_096 };
const everyHost = deploymentOf({ ceph, hosts: [hostOf(1), hostOf(2), hostOf(3), hostOf(4, null)] });
let secrets: Secrets = { 'file/infra-etcd-login': btoa('site:password') };
for (const part of parts) secrets = { ...(await part.createSecrets?.(everyHost, secrets)), ...secrets };

const resourcesOf = (part: Part, changes: Partial<Deployment> = {}): Resources =>
  part.resources({ deployment: deploymentOf({ ceph, ...changes }), host: hostOf(2), paths, secrets });

function restartedBy(changes: Partial<Deployment>): readonly string[] {
  const definitions = ({ files = [], units = [] }: Resources): ReadonlyMap<string, string> =>
    new Map(
      units.map(({ name, text, restartOn = [] }) => [
        name.replaceAll(/^regent-lab-|\.service$/g, ''),
        JSON.stringify([text, restartOn.map((key) => files.find(({ path }) => path === key) ?? key)]),
      ]),
    );
  return [firewall, mesh, infraEtcd, storage, share, daemon, gateway].flatMap((part) => {
    const [before, after] = [definitions(resourcesOf(part)), definitions(resourcesOf(part, changes))];
    return [...new Set([...before.keys(), ...after.keys()])].filter((unit) => before.get(unit) !== after.get(unit));
  });
}

test('no change of hosts, size or version restarts the mesh, Ceph, the share or the gateway', () => {
  assert.deepEqual(restartedBy({ hosts: everyHost.hosts }), []);
  assert.deepEqual(restartedBy({ values: { nodes: '5', mem: '2048', 'ssh-user': 'admin' } }), []);
  assert.deepEqual(restartedBy({ hosts: [hostOf(1), hostOf(2), hostOf(4, 3)] }), ['daemon']);
  assert.deepEqual(restartedBy({ version: '2' }), ['infra-etcd', 'daemon']);
});

test('a larger store restarts the stores, and leaves the share mounted', () => {
  assert.deepEqual(restartedBy({ ceph: { ...ceph, storeMib: 8_192 }, values: { 'storage-size': '8192' } }), ['ceph-osd']);
});

test('a new build of Ceph restarts its servers, and leaves the share mounted', () => {
  const restarted = restartedBy({ ceph: { ...ceph, folder: '/opt/regent-lab/engines/ceph-2' } });
  assert.deepEqual(restarted, ['ceph-mon', 'ceph-osd', 'ceph-mds']);
});

test('an OOM kill of restic does not stop the daemon that started it', () => {
  assert.match(resourcesOf(daemon).units?.[0]?.text ?? '', /^OOMPolicy=continue$/m);
});

test("the mesh's packets fit the smallest link", () => {
  assert.equal(meshMtu({ hosts: [9_000, 1_450, 1_500].map((mtu) => ({ ...hostOf(1), mtu })) }), 1_390);
});

test("the daemon gets the user's settings, and asks its own etcd member first", () => {
  const values = { hosts: 'a,b,c', 'backup-keep': '3' };
  const [config] = resourcesOf(daemon, { values, floatingAddress: '192.0.2.100' }).files ?? [];
  const {
    hosts,
    backupKeep,
    listen,
    infraEtcd: endpoints,
  } = settingsOf({ values: parse(String(config?.content)) as Deployment['values'] });
  assert.deepEqual([hosts, backupKeep, listen], [undefined, 3, '192.0.2.100:443']);
  assert.deepEqual(
    endpoints,
    [2, 1, 3].map((index) => `https://10.230.0.${index}:2379`),
  );
});

test("with a site's etcd no member runs, and the gateway gets its own copy of the login", () => {
  const values = { 'infra-etcd': 'https://etcd.example.org:2379', 'infra-etcd-login': '/root-only/login' };
  assert.deepEqual(resourcesOf(infraEtcd, { values }), {});
  const [login, command] = resourcesOf(gateway, { values }).files ?? [];
  assert.equal(String(login?.content), 'site:password');
  assert.ok(String(command?.content).includes(`\n--etcd-login\n${login?.path}\n`));
  assert.ok(String(command?.content).includes(`\n--etcd=${values['infra-etcd']}\n`));
});
