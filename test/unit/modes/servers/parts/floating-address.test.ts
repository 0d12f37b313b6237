import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { addressProblems } from '../../../../../src/domain/monitoring/host-health.ts';
import { floatingAddress } from '../../../../../src/modes/servers/parts/floating-address.ts';
import { faultFile } from '../../../../../src/modes/servers/parts/floating-address/keepalived.ts';
import { hostPaths } from '../../../../../src/modes/servers/paths.ts';
import { listening } from '../../../../contract/servers.ts';
import { deploymentOf, hostOf } from '../engine-fixtures.ts';

const causesAndWayOut = /firewall.*clouds.*`floating-address: none`.*load balancer/;

test('an unreachable floating address is blamed on a firewall or a cloud, with the way out', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'regent-floating-'));
  const paths = hostPaths('lab', root.path);
  mkdirSync(paths.run, { recursive: true });
  writeFileSync(faultFile(paths), '0\n');
  utimesSync(faultFile(paths), 0, 0);
  const server = createServer();
  const closedPort = await listening(server);
  await server[Symbol.asyncDispose]();
  const deployment = deploymentOf({ floatingAddress: '127.0.0.1', ports: { ...deploymentOf().ports, gateway: closedPort } });
  const problem = await floatingAddress.health?.({ deployment, host: hostOf(1), paths, secrets: {}, run: async () => '', report() {} });
  assert.ok(typeof problem === 'string');
  assert.match(problem, /^cannot connect to 127\.0\.0\.1:/);
  assert.match(problem, causesAndWayOut);
});

test('so is a floating address with several holders', () => {
  const report = { version: '1', services: [], hasFloatingAddress: true, isDaemonActive: false, brick: null, freeMib: 9_000 };
  const hosts = ['a', 'b'].map((name) => ({ name, address: '', isControl: true, report, error: null }));
  const [problem] = addressProblems({ floatingAddress: '192.0.2.100', mesos: 'installed', calico: 'installed', hosts });
  assert.match(problem?.fix ?? '', /VRRP \(IP protocol 112\)/);
  assert.match(problem?.fix ?? '', causesAndWayOut);
});
