import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');

const documented = [
  'src/gateway/main.ts',
  'src/adapters/mesos/index.ts',
  'src/stand-ins/mesos/master.ts',
  'src/stand-ins/mesos/agent.ts',
  'src/host/image/build.ts',
];
const stored = [
  'src/modes/local/upkeep.ts',
  'src/modes/servers/parts/floating-address/watch-main.ts',
  'src/cli/main.ts',
  'src/stand-ins/calico/bin/calico',
];
const shims = [
  'src/host/keep-bricks.sh',
  'src/cli/host-service/main.ts',
  'src/deploy/parts/renew-main.ts',
  'src/deploy/parts/engines/containers-cgroup.sh',
  ...['configure-mesh', 'enter-gluster', 'keep-firewall', 'mount-share', 'start-gateway'].map(
    (name) => `src/deploy/parts/scripts/${name}.sh`,
  ),
];

test('every path that a release documented, or stored in a service definition, exists', () => {
  assert.deepEqual(
    [...documented, ...stored, ...shims].filter((path) => !existsSync(join(root, path))),
    [],
  );
});

test('every shim forwards to a file that exists', () => {
  for (const shim of shims) {
    const [target] = /\.\.\/[\w./-]+\.(ts|sh)/.exec(readFileSync(join(root, shim), 'utf8')) ?? assert.fail(`${shim} names no file`);
    assert.ok(existsSync(join(root, dirname(shim), target)), `${shim} forwards to the missing ${target}`);
  }
});
