import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyChange } from '../../../../src/api/routes/rollout.ts';
import { camelCase } from '../../../../src/config/sources.ts';
import { readSettings, settingSpecs } from '../../../../src/domain/settings.ts';
import { valuesOf } from '../../../../src/domain/settings/effective.ts';
import { flagsWhere, needsRestart } from '../../../../src/domain/settings/effects.ts';
import { listSettings } from '../../../../src/domain/settings/origins.ts';
import { gatewayProgram } from '../../../../src/host/gateway.ts';
import { externalRequest, serversRequest } from '../../../../src/operations/change-request.ts';
import type { Output } from '../../../../src/util/output.ts';
import { containerDefaults } from '../../../../src/domain/settings/topics/notebooks.ts';
import { changedProvisionedFlags } from '../../../../src/modes/servers/deployment.ts';

test('every option of up declares its effect, and only the layout needs a stop', () => {
  assert.deepEqual(
    flagsWhere(({ commands, effect }) => commands.includes('up') && effect.length === 0),
    [],
  );
  assert.equal(
    flagsWhere(({ effect }) => effect.includes('start')).join(' '),
    'name agents notebook-dir listen base-url egress-mode pool mesos mesos-principal mesos-roles containerizer calico-bin storage ' +
      'storage-size masters',
  );
});

test("every setting on the gateway's command line restarts the gateway", () => {
  const read = new Set<string | symbol>();
  const gateway = { name: 'a', listen: '', infraEtcd: [], pool: '', signer: '' };
  gatewayProgram(
    { nodeProgram: '', sourceDir: '' },
    new Proxy(gateway, { get: (target, key) => read.add(key) && Reflect.get(target, key) }),
  );
  assert.ok(read.has('trustedProxy'));
  assert.deepEqual(
    flagsWhere(({ key, commands, effect }) => read.has(key) && commands.includes('apply') && !effect.includes('gateway')),
    [],
  );
});

test('the API takes no file of the host, and apply says where to change what it does not take', () => {
  const fields = Object.keys(applyChange.request?.json['properties'] ?? {});
  assert.ok(fields.includes('egress'));
  assert.deepEqual(
    flagsWhere(({ key, isPath, mapPaths }) => (isPath ?? mapPaths) !== undefined && fields.includes(key)),
    [],
  );
  for (const { flag } of settingSpecs.filter((spec) => needsRestart(spec) || (spec.commands.includes('up') && spec.isPath !== undefined))) {
    const options = { [camelCase(flag)]: '/a' };
    assert.throws(() => serversRequest(options, {}, {} as Output), { code: 'REGENT_USAGE', next: /regent deploy/ }, flag);
    assert.throws(() => externalRequest(options), { code: 'REGENT_USAGE' }, flag);
  }
  assert.deepEqual(externalRequest({ name: 'a' }).expected, {});
});

test('each effective setting has its origin, and no password', () => {
  const given = {
    cpus: '1.0',
    egress: 'internet',
    'egress-proxy': 'http://ann:hunter2@proxy:3128',
    'oidc-editors': 'group:a,@example.org',
  };
  const configured = { applies: () => true, given, defaults: { mem: '900' }, running: { pool: '10.60.0.0/16' } };
  const listed = listSettings(configured, { size: 3, applied: { image: 'a', cpus: 1, memMib: 900, logLevel: 'info', egress: 'none' } });
  assert.partialDeepStrictEqual(Object.fromEntries(listed.map(({ key, origin, value }) => [key, `${origin} ${value}`])), {
    cpus: 'set 1',
    mem: 'default 900',
    timezone: 'default UTC',
    egress: 'applied none',
    pool: 'derived 10.60.0.0/16',
    notify: 'default null',
    'egress-proxy': 'set http://…@proxy:3128',
    'oidc-editors': 'set group:a,@example.org',
  });
});

test('a setting that has a default only where it is used shows that default', () => {
  const listed = (given: Record<string, string>, status: Parameters<typeof listSettings>[1] = null): Record<string, string> => {
    const settings = listSettings({ applies: () => true, given, defaults: { mem: '900' }, running: {} }, status);
    return Object.fromEntries(settings.map(({ key, origin, value }) => [key, `${origin} ${value}`]));
  };
  assert.partialDeepStrictEqual(listed({}), {
    logins: 'default false',
    'oidc-allow-unverified': 'default false',
    'oidc-groups-claim': 'default groups',
    'oidc-recheck': 'default 1d',
    'etcd-quota': 'default 112',
    'min-free-disk': 'default 1024',
    'collect-addresses': 'default true',
  });
  const given = { 'etcd-quota': '64', 'network-policy': 'check' };
  assert.partialDeepStrictEqual(listed(given), { 'etcd-quota': 'set 64', 'collect-addresses': 'default false' });
  assert.equal(listed({}, { size: 3, applied: { image: 'a', cpus: 1, memMib: 1600, logLevel: 'info' } })['etcd-quota'], 'default 200');
});

test('no default of 0.6.0 but the retired ones has changed, because its clusters and backups, and all servers, do not store them', () => {
  const released = `keep-outputs=on versions-size=1024 timezone=UTC
    name=regent nodes=3 agents=3 cpus=0.5 notebook=full listen=127.0.0.1:8888 base-url=/ tls=false insecure=false
    egress=none mesos-roles=* network-policy=write heartbeat-ms=auto election-ms=auto standby=warm
    kernels=leader on-quorum-loss=auto standbys=0 masters=1 log-level=info inspect=127.0.0.1:0
    allow-control=false backup-interval=1d backup-keep=14 https-port=443 api-port=7443 mesh-port=51871
    mesh-network=10.230.0.0/24 mesos-engine=installed calico-engine=installed calico-encapsulation=none
    cni-config-dir=/etc/cni/net.d cni-plugins-dir=/opt/cni/bin`;
  assert.partialDeepStrictEqual(
    { ...containerDefaults, ...valuesOf(readSettings([])) },
    Object.fromEntries(released.split(/\s+/).map((pair) => pair.split('='))),
  );
});

test('a deploy replaces the containers only for a setting that they read as they start, and only if its value changes', () => {
  const values = { 'election-ms': 'auto', 'etcd-quota': '64', timezone: 'Asia/Tokyo' };
  assert.deepEqual(changedProvisionedFlags({ values: {} }, { values }), ['etcd-quota']);
});
