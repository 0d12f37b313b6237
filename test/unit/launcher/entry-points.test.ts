import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';

const stored = [
  ...['regent', 'gateway', 'upkeep', 'finish-change', 'host-service', 'renew-certificates'].map((name) => `${name}.ts`),
  ...['egress-router', 'watch-gateway', 'keep-storage', 'mesos-master', 'mesos-agent'].map((name) => `${name}.ts`),
  ...['configure-mesh', 'containers-cgroup', 'keep-firewall'].map((name) => `${name}.sh`),
  ...['keep-forwarding', 'mount-share', 'start-gateway'].map((name) => `${name}.sh`),
  ...['calico', 'calico-felix', 'calico-ipam'].map((name) => `embedded-calico/${name}`),
  'keep_data_folders.py',
].map((name) => `src/bin/${name}`);

test('every path that the manual shows, or that a service definition stores, exists', () => {
  assert.deepEqual(
    ['src/gateway/main.ts', ...stored].filter((path) => !existsSync(join(installationRoot, path))),
    [],
  );
});
