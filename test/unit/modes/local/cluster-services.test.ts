import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterServices } from '../../../../src/modes/local/lifecycle/cluster-services.ts';
import { addService } from '../../../../src/modes/local/host/services.ts';

const runtime = { nodeProgram: 'node', sourceDir: '/source' };

test('the gateway gets its listen, TLS, origin and proxy flags', () => {
  const [gateway] = clusterServices(runtime, {
    name: 'regent',
    infraEtcd: ['http://a:1'],
    pool: '10.60.0.0/16',
    signer: 'KEY',
    listen: '0.0.0.0:443',
    tlsCert: '/c',
    tlsKey: '/k',
    insecure: true,
    allowOrigin: ['https://a', 'https://b'],
    trustedProxy: ['10.0.0.1'],
  });
  const expected = '--listen=0.0.0.0:443 --tls-cert /c --tls-key /k --insecure --allow-origin https://a,https://b --trusted-proxy 10.0.0.1';
  assert.ok(gateway !== undefined && 'command' in gateway && gateway.command.join(' ').endsWith(expected));
});

test('standby daemons run the same program, and the gateway relays to the inspector of the active one', () => {
  const [gateway, ...daemons] = clusterServices(runtime, {
    name: 'regent',
    infraEtcd: ['http://a:1'],
    pool: '10.60.0.0/16',
    signer: 'KEY',
    listen: '127.0.0.1:8888',
    standbys: 2,
    inspect: '127.0.0.1:4711',
  });
  assert.ok(gateway !== undefined && 'command' in gateway);
  assert.ok(gateway.command.includes('--relay=127.0.0.1:4711=/run/regent/regent/inspector.sock'));
  assert.deepEqual(
    daemons.map(({ name }) => name),
    ['daemon', 'daemon-2', 'daemon-3'],
  );
  assert.deepEqual({ ...daemons[2], name: 'daemon' }, daemons[0]);
});

test('paths that contain spaces, quotes and shell commands reach the services unchanged', () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-services-'));
  try {
    const home = join(folder, `it's a "$(touch ${folder.replaceAll('/', '_')}); touch pwned; home`);
    mkdirSync(home);
    const node = join(home, 'node');
    writeFileSync(node, '#!/bin/sh\necho "$NODE_COMPILE_CACHE"\nfor word; do echo "$word"; done\n', { mode: 0o755 });
    const services = clusterServices(
      { nodeProgram: node, sourceDir: home },
      {
        name: 'regent',
        infraEtcd: ['http://a:1', 'http://b:1'],
        pool: '10.60.0.0/16',
        signer: 'KEY',
        listen: '127.0.0.1:8888',
      },
    );
    assert.deepEqual(
      services.map(({ name }) => name),
      ['gateway', 'daemon'],
    );
    const output = services.map((service) => {
      mkdirSync(join(folder, 'service'), { recursive: true });
      addService(join(folder, 'service'), join(folder, 'log'), service);
      return execFileSync(join(folder, 'service', service.name, 'run'), { cwd: folder, encoding: 'utf8' })
        .trimEnd()
        .split('\n');
    });
    assert.deepEqual(output, [
      [
        join(home, '.cache/compile'),
        join(home, 'src/bin/gateway.ts'),
        '--name=regent',
        '--etcd=http://a:1,http://b:1',
        '--signer=KEY',
        '--pool=10.60.0.0/16',
        '--listen=127.0.0.1:8888',
      ],
      [
        join(home, '.cache/compile'),
        '--max-semi-space-size=1',
        '--v8-pool-size=1',
        '--no-opt',
        '--no-maglev',
        '--max-old-space-size=256',
        join(home, 'src/bin/regent.ts'),
        'run',
        '--config',
        '/run/regent/regent/regent.yaml',
      ],
    ]);
    assert.ok(!existsSync(join(folder, 'pwned')));
  } finally {
    rmSync(folder, { recursive: true });
  }
});
