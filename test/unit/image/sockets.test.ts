/** Tests regent_sockets.py, which a container uses to check that Jupyter is listening. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

const python = '/usr/bin/python3';
const told = `import json, sys
sys.path.insert(0, sys.argv[1])
import regent_sockets as sockets
shown = sockets.listeners()
def refuse(family): raise OSError
sockets.asked = refuse
print(json.dumps([shown, sockets.listeners()]))`;

test(
  'netlink and the /proc/net fallback report the same listening sockets',
  { skip: skipUnless(spawnSync(python, ['--version']).status === 0, 'Python is missing') },
  async () => {
    const hasIpv6 = existsSync('/proc/net/if_inet6') && readFileSync('/proc/net/if_inet6', 'utf8') !== '';
    const servers = ['127.0.0.1', ...(hasIpv6 ? ['::1'] : [])].map((host) => createServer().listen(0, host));
    await Promise.all(servers.map((server) => new Promise((resolve) => server.once('listening', resolve))));
    const ports = servers.map((server) => (server.address() as AddressInfo).port);
    const folder = join(rootfsDirectory, 'usr/lib/regent/python');
    const ways = JSON.parse(execFileSync(python, ['-B', '-c', told, folder], { encoding: 'utf8' })) as [number, number][][];
    servers.forEach((server) => server.close());
    assert.equal(ways.length, 2);
    for (const found of ways)
      for (const port of ports)
        assert.deepEqual(
          found.filter(([each]) => each === port),
          [[port, process.getuid?.()]],
        );
  },
);
