// @tags parallel
/** IP forwarding on a server, with namespaces for the server and everything that is connected to it. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { firewall } from '../../../src/modes/servers/parts/firewall.ts';
import { forwardingMarker } from '../../../src/modes/servers/parts/forwarding.ts';
import { gatewayAccount } from '../../../src/modes/servers/parts/gateway-account.ts';
import { meshDevice } from '../../../src/modes/servers/parts/mesh.ts';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { installFile } from '../../../src/util/files.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { closeInput, Namespace } from '../../servers/hosts/site/namespace.ts';
import { until } from '../../support/deadline.ts';
import { ci } from '../../support/tags.ts';
import { deploymentOf, hostOf } from '../../unit/modes/servers/engine-fixtures.ts';

/** Each peer has the address `NETWORK.2`, and routes through the server at `NETWORK.1`. */
const peers = {
  lan: { link: 'eth0', network: '192.0.2' },
  office: { link: 'eth1', network: '198.51.100' },
  guest: { link: 'tap1', network: '203.0.113', bridge: 'br1' },
  docker: { link: 'veth1', network: '172.17.0', bridge: 'docker0' },
  member: { link: meshDevice('lab'), network: '10.231.2' },
  container: { link: 'cali1', network: '10.231.1' },
} as const;

type Peer = keyof typeof peers | 'otherGuest';

describe('a server that did not forward before', { skip: process.getuid?.() === 0 ? false : 'needs root' }, () => {
  const root = mkdtempSync(join(tmpdir(), 'regent-forwarding-'));
  const paths = hostPaths('lab', root);
  const cleanup = new AsyncDisposableStack();
  const create = async (): Promise<Namespace> => cleanup.adopt(await Namespace.create(), (namespace) => namespace.destroy());
  const connected = new Map<Peer, { readonly namespace: Namespace; readonly address: string }>();
  let server: Namespace;

  async function connect(peer: Peer, link: string, network: string, octet: number): Promise<void> {
    const [namespace, address] = [await create(), `${network}.${octet}`];
    await server.sh(`ip link add ${link} up type veth peer name eth0 netns ${namespace.pid}`);
    await namespace.sh(`ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via ${network}.1`);
    connected.set(peer, { namespace, address });
  }

  before(async () => {
    server = await create();
    for (const [peer, spec] of Object.entries(peers)) {
      await connect(peer as Peer, spec.link, spec.network, 2);
      if ('bridge' in spec) await server.sh(`ip link add ${spec.bridge} up type bridge; ip link set ${spec.link} master ${spec.bridge}`);
      await server.sh(`ip address add ${spec.network}.1/24 dev ${'bridge' in spec ? spec.bridge : spec.link}`);
    }
    await connect('otherGuest', 'tap2', peers.guest.network, 3);
    installFile(forwardingMarker(paths), '');
    installFile(join(root, 'passwd'), `${gatewayAccount('lab')}:x:999:999::/:/bin/false\n`);
    await server.sh(`ip link set tap2 master br1
      mount --bind ${root}/passwd /etc/passwd
      sysctl --ignore --write net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
      nft 'table ip docker {
        chain out { type nat hook postrouting priority srcnat; ip saddr 172.17.0.0/24 masquerade; }
        chain in { type nat hook prerouting priority dstnat; ip daddr 192.0.2.1 tcp dport 8080 dnat to 172.17.0.2:9; }
      }'`);
  });
  after(async () => {
    await cleanup.disposeAsync();
    rmSync(root, { recursive: true });
  });

  /** Nothing listens, so a reset shows that packets pass both ways. */
  async function reaches(from: Namespace | undefined, target: string, seconds: number): Promise<boolean> {
    const result = await from?.run(['timeout', String(seconds), 'bash', '--norc', '-c', `: >/dev/tcp/${target}`]);
    return result?.stderr.includes('refused') === true;
  }

  async function passing(flows: readonly string[], seconds: number): Promise<readonly string[]> {
    const results = await Promise.all(
      flows.map((flow) => {
        const [from, to] = flow.split(' > ').map((peer) => connected.get(peer as Peer));
        return reaches(from?.namespace, `${to?.address}/9`, seconds);
      }),
    );
    return flows.filter((_, k) => results[k]);
  }

  const resources = (): ReturnType<typeof firewall.resources> =>
    firewall.resources({ deployment: deploymentOf(), host: hostOf(1), paths, secrets: {} });

  test("routes only the cluster's traffic and what its own NAT rules translate", ci, async () => {
    const foreign = ['office > lan', 'lan > office', 'guest > lan', 'office > guest', 'office > docker'];
    const wanted = ['member > container', 'container > member', 'docker > lan', 'docker > office', 'guest > otherGuest'];
    assert.deepEqual(await passing([...foreign, ...wanted], 20), [...foreign, ...wanted], 'without the rules');

    await server.sh('nft --file -', { input: String(resources().files?.[0]?.content) });
    assert.deepEqual(await passing(wanted, 20), wanted);
    assert.ok(await reaches(connected.get('lan')?.namespace, '192.0.2.1/8080', 20), 'a published port');
    assert.deepEqual(await passing(foreign, 1), []);
  });

  test('keeps these rules for a second cluster, which finds forwarding enabled', async () => {
    const imports = `import { wasForwardingOff } from '${import.meta.resolve('../../../src/modes/servers/parts/forwarding.ts')}'`;
    const script = `${imports}; process.stdout.write(String(wasForwardingOff(${JSON.stringify(hostPaths('second', root))})))`;
    assert.equal((await server.run([process.execPath, '--eval', script])).stdout, 'true');
  });

  test("still sends the packets of the site's own tunnels", async () => {
    const tunnel = (octet: number, remote: string): string =>
      `ip link add tunnel up type vxlan id 7 dstport 8472 remote ${remote}; ip address add 10.9.0.${octet}/24 dev tunnel`;
    await server.sh(tunnel(1, '198.51.100.2'));
    await connected.get('office')?.namespace.sh(tunnel(2, '198.51.100.1'));
    assert.ok(await reaches(server, '10.9.0.2/9', 20));
  });

  test("forwards on the cluster's links again after the site's sysctl files have disabled it", async () => {
    const text = resources().units?.find(({ name }) => name.includes('forwarding'))?.text ?? '';
    const command = /^ExecStart=(.*)/m.exec(text)?.[1]?.replace(paths.runtime.sourceDir, installationRoot) ?? assert.fail('no unit');
    const service = server.spawn(['sh', '-c', `${command} & cat >/dev/null; kill 0`]);
    cleanup.defer(() => closeInput(service));
    const enabled = (): Promise<string> => server.sh('cd /proc/sys/net/ipv4/conf; grep -l 1 */forwarding | cut -d / -f 1 | xargs');
    for (const settings of ['ip_forward=0', 'conf.cali1.forwarding=0', 'ip_forward=1 net.ipv4.conf.all.forwarding=0']) {
      await server.sh(`sysctl --write net.ipv4.${settings}`);
      await until(`forwarding is back after ${settings}`, async () => (await enabled()) === `cali1 ${meshDevice('lab')}\n`, 20_000);
      assert.deepEqual(await passing(['member > container'], 20), ['member > container']);
    }
  });
});
