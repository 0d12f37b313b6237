import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  interpret,
  localSettings,
  mergeParameters,
  readLocalConfig,
  sameParameters,
} from '../../../../../src/stand-ins/calico/felix/config.ts';
import { resource } from './values.ts';

const environment = {
  DATASTORE_TYPE: 'etcdv3',
  ETCD_ENDPOINTS: 'http://10.50.0.1:2379',
  FELIX_FELIXHOSTNAME: 'Agent1',
  FELIX_INTERFACEPREFIX: 'cali',
};
const merge = (env: Readonly<Record<string, string>>, ...entries: readonly (readonly [string, unknown])[]): ReadonlyMap<string, string> =>
  mergeParameters(readLocalConfig({ ...environment, ...env }, 'machine'), new Map(entries));

describe('datastore settings', () => {
  test('FELIX_ variables override the general ones, and may list several endpoints', () => {
    const local = readLocalConfig(
      { ...environment, FELIX_DATASTORETYPE: 'etcdv3', FELIX_ETCDENDPOINTS: 'http://a:1/, http://b:2' },
      'machine',
    );
    assert.deepEqual(local.etcd.endpoints, ['http://a:1', 'http://b:2']);
    assert.equal(local.hostname, 'Agent1');
  });
  test('the hostname is converted to lower case', () =>
    assert.equal(readLocalConfig({ DATASTORE_TYPE: 'etcdv3', ETCD_ENDPOINTS: 'http://a:1' }, 'Machine').hostname, 'machine'));
  test('the default datastore, Kubernetes, is refused', () =>
    assert.throws(() => readLocalConfig({}, 'machine'), /etcdv3.*not "kubernetes"/));
  test('an address that is neither http:// nor https:// is refused', () =>
    assert.throws(() => readLocalConfig({ ...environment, ETCD_ENDPOINTS: 'unix://a:1' }, 'machine'), /not "unix:\/\/a:1"/));
  test("TLS files are configured with Calico's variable names", () => {
    const general = { ETCD_ENDPOINTS: 'https://a:1', ETCD_CA_CERT_FILE: '/ca', ETCD_CERT_FILE: '/cert', ETCD_KEY_FILE: '/key' };
    assert.deepEqual(readLocalConfig({ ...environment, ...general }, 'machine').etcd, {
      endpoints: ['https://a:1'],
      ca: '/ca',
      cert: '/cert',
      key: '/key',
      login: undefined,
    });
    assert.equal(readLocalConfig({ ...environment, ...general, FELIX_ETCDCAFILE: '/own' }, 'machine').etcd.ca, '/own');
  });
});

describe('parameters', () => {
  const stored = (name: string, spec: Readonly<Record<string, unknown>>) => resource('felixconfigurations', name, spec);
  test("the environment overrides the node's configuration, which overrides the default one, case-insensitively", () => {
    const merged = merge(
      { FELIX_LogPrefix: 'env' },
      stored('default', { logPrefix: 'd', deviceRouteProtocol: 1, programClusterRoutes: 'Disabled' }),
      stored('node.Agent1', { deviceRouteProtocol: 2 }),
      stored('node.other', { programClusterRoutes: 'Enabled' }),
    );
    const config = interpret(merged);
    assert.deepEqual([config.logPrefix, config.deviceRouteProtocol, config.programClusterRoutes], ['env', 2, false]);
  });
  test('any change is detected, except in parameters that need no restart', () => {
    const before = merge({}, stored('default', { logPrefix: 'x', bpfLogLevel: '' }));
    assert.ok(sameParameters(before, merge({}, stored('default', { logPrefix: 'x', clusterGUID: 'new' }))));
    assert.ok(!sameParameters(before, merge({}, stored('default', { logPrefix: 'y' }))));
    assert.ok(!sameParameters(before, merge({})));
  });
  test("unset parameters have Felix's defaults", () => {
    assert.deepEqual(interpret(new Map()), {
      interfacePrefixes: ['cali'],
      programClusterRoutes: false,
      endpointToHost: 'drop',
      denyAction: 'drop',
      dropInvalid: true,
      logPrefix: 'calico-packet',
      deviceRouteProtocol: 3,
      removeExternalRoutes: true,
      forwarding: true,
      statusPathPrefix: undefined,
      refreshMs: 90_000,
    });
  });
  test("the local cluster's settings are parsed", () => {
    const config = interpret(
      merge({
        FELIX_PROGRAMCLUSTERROUTES: 'Enabled',
        FELIX_DEFAULTENDPOINTTOHOSTACTION: 'ACCEPT',
        FELIX_ENDPOINTSTATUSPATHPREFIX: '/run/x',
        FELIX_ROUTEREFRESHINTERVAL: '1m30s',
      }),
    );
    assert.deepEqual(
      [config.programClusterRoutes, config.endpointToHost, config.statusPathPrefix, config.refreshMs],
      [true, 'accept', '/run/x', 90_000],
    );
  });
  test('parameters cannot inject text into a rule', () => {
    const config = interpret(
      new Map([
        ['logprefix', 'a"; flush ruleset\n'],
        ['interfaceprefix', 'ca"li,tap'],
      ]),
    );
    assert.deepEqual([config.logPrefix, config.interfacePrefixes], ['a flush ruleset', ['tap']]);
  });
  test('the refresh interval is at least five seconds', () =>
    assert.equal(interpret(new Map([['routerefreshinterval', '0']])).refreshMs, 5_000));
});

test('the health endpoint is served only if enabled, at the configured address', () => {
  const settings = (env: Readonly<Record<string, string>>) => localSettings(readLocalConfig({ ...environment, ...env }, 'machine'));
  assert.deepEqual(settings({ FELIX_HEALTHENABLED: 'true', FELIX_HEALTHHOST: '127.0.0.1', FELIX_LOGSEVERITYSCREEN: 'Warning' }), {
    health: { host: '127.0.0.1', port: 9099 },
    logLevel: 'Warning',
  });
  assert.equal(settings({}).health, undefined);
});
