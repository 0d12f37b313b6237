/** The link between a container and its agent, on hosts with unusual settings. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../src/util/process.ts';
import { skipUnless } from '../support/prerequisites.ts';

const dataplane = join(import.meta.dirname, '../../src/stand-ins/calico/cni/dataplane.ts');
const configureMesh = join(import.meta.dirname, '../../src/bin/configure-mesh.sh');
const skip = skipUnless(process.getuid?.() === 0, 'needs root');

/** Runs in namespaces of its own, with a veth pair in the place of WireGuard. Resolves to what the agent read from the container. */
function connect(prepare: string): Promise<string> {
  const script = `mount -t tmpfs tmpfs /run; ip netns add container
    ip link set lo up; ip link add mesh type veth; ip link set veth0 up
    wg() { :; }; export -f wg
    for _ in 1 2; do ADDRESS=10.9.0.1 MTU=1400 POOL=10.8.0.0/16 bash "$2" mesh unused; done
    ${prepare}
    "$0" --input-type=module --eval "await (await import('$1')).attach('/run/netns/container', 'cali0', 'eth0', '10.8.0.2', 1400)"
    read -r < <(ip netns exec container "$0" --eval "require('net').createServer((s) => s.end('hello')).listen(80, () => console.log())")
    timeout 20 bash -c 'cat </dev/tcp/10.8.0.2/80'`;
  return command('unshare', [
    '--net',
    '--mount',
    '--pid',
    '--fork',
    '--mount-proc',
    'bash',
    '-ec',
    script,
    process.execPath,
    dataplane,
    configureMesh,
  ]);
}

test('a container answers on a server without a default route', { skip }, async () => {
  assert.equal(await connect(''), 'hello');
});

test('a container answers if its namespace inherited arp_ignore=2', { skip }, async () => {
  const hardened = 'ip route add default dev mesh; ip netns exec container sysctl -qw net.ipv4.conf.{all,default}.arp_ignore=2';
  assert.equal(await connect(hardened), 'hello');
});
