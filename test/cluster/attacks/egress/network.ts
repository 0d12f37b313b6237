/**
 * A host with one container and an outside network, all in namespaces that have no link to this machine. The host runs etcd, Felix, the
 * cluster's packet rules, the egress router and its own DNS server. REGENT_TEST_CALICO selects a folder with the real Calico.
 */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { policyKey, receiptKey } from '../../../../src/adapters/egress/channel.ts';
import type { Site } from '../../../../src/adapters/egress/router/site.ts';
import { cniConfig, felixProgram, type CalicoNode } from '../../../../src/host/calico.ts';
import type { LocalAgent } from '../../../../src/modes/local/description.ts';
import { agentRules, packetRules } from '../../../../src/modes/local/network/packet-rules.ts';
import { egressSite } from '../../../../src/modes/servers/parts/egress.ts';
import { firewall } from '../../../../src/modes/servers/parts/firewall.ts';
import { gatewayAccount } from '../../../../src/modes/servers/parts/gateway-account.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { succeeds } from '../../../../src/util/attempt.ts';
import { installationRoot } from '../../../../src/util/installation.ts';
import { isAlive, Namespace, type PipedProcess } from '../../../servers/hosts/site/namespace.ts';
import { until } from '../../../support/deadline.ts';
import { deploymentOf, hostOf } from '../../../unit/modes/servers/engine-fixtures.ts';
import { provideCalicoFolder } from '../../../../src/host/engines/calico-folder.ts';
import { embeddedBin, etcdProgram } from '../../rig/felix/agents.ts';

export type Layout = 'a local cluster' | 'a server';

const calicoFolder = process.env['REGENT_TEST_CALICO'];
const etcdUrl = 'http://10.230.0.1:2379';
const pool = '10.231.1.0/24';
const peer = join(import.meta.dirname, 'peer.py');
const source = (path: string): string => join(installationRoot, 'src', path);
/** Stands for a host of the control plane. */
export const closedAddress = '203.0.113.99';
export const hostAddress = '192.0.2.1';

export class EgressNetwork implements AsyncDisposable {
  readonly #cleanup = new AsyncDisposableStack();
  readonly #folder = this.#cleanup.adopt(mkdtempSync('/var/tmp/regent-egress-'), (path) => rmSync(path, { recursive: true }));
  readonly #clients = new Map<Namespace, (request: string) => Promise<string>>();
  #router!: PipedProcess;
  #dns!: PipedProcess;
  host!: Namespace;
  /** Where Calico runs. On a server, that is the host. */
  agent!: Namespace;
  container!: Namespace;
  /** Has every address of 203.0.113.0/24 and 10.1.0.0/16. */
  outside!: Namespace;
  /** A machine at 198.51.100.2, on another link of the host. */
  neighbour!: Namespace;

  async start(layout: Layout): Promise<void> {
    assert.ok(existsSync(etcdProgram), `${etcdProgram} is missing`);
    const create = async (): Promise<Namespace> => this.#cleanup.adopt(await Namespace.create(), (namespace) => namespace.destroy());
    this.host = await create();
    this.container = await create();
    this.outside = await create();
    this.neighbour = await create();
    this.agent = layout === 'a server' ? this.host : await create();
    await this.host.sh('sysctl -qw net.ipv4.ip_forward=0; ip link add br0 up type bridge; ip address add 10.230.0.1/24 dev br0');
    await this.#connect(this.outside, 'eth0', '192.0.2');
    await this.#connect(this.neighbour, 'eth1', '198.51.100');
    await this.host.sh('ip route add default via 192.0.2.2');
    await this.outside.sh('ip route add local 203.0.113.0/24 dev lo; ip route add local 10.1.0.0/16 dev lo');
    await this.#startNames();
    for (const [namespace, address] of [
      [this.outside, '0.0.0.0'],
      [this.host, '127.0.0.1'],
      [this.host, hostAddress],
    ] as const)
      await once(this.#spawn(namespace, 'python3', '-I', peer, address).stdout, 'data');
    const site = await this.#installRules(layout);
    await this.#startCalico();
    this.#write('router.json', JSON.stringify({ site, etcd: { endpoints: [etcdUrl] } }));
    this.startRouter();
  }

  startRouter(): void {
    this.#router = this.#spawn(this.host, process.execPath, source('bin/egress-router.ts'), join(this.#folder, 'router.json'));
    this.#router.stdout.pipe(process.stderr, { end: false });
  }

  killRouter(): Promise<void> {
    return kill(this.#router);
  }

  /** Publishes a policy as the daemon does, and waits for the router's receipt. */
  async allow(entries: string, bypass: readonly string[] | null = null): Promise<void> {
    const policy = JSON.stringify({ entries: entries.split(','), closed: [closedAddress], bypass });
    await this.etcdctl(`put ${policyKey('lab')} '${policy}'`);
    const read = (): Promise<string> => this.etcdctl(`get ${receiptKey('lab', 'host1')}`);
    await until('the router confirms the policy', async () => (await read()).includes(hash('sha256', policy)), 30_000, 150);
    assert.match(await read(), /"failure":null/);
  }

  etcdctl(args: string): Promise<string> {
    return this.host.sh(`${etcdProgram}ctl --endpoints=${etcdUrl} ${args}`);
  }

  /** Sends a request to peer.py, by default in the container. */
  ask(request: string, namespace = this.container): Promise<string> {
    const start = (): ((line: string) => Promise<string>) => {
      const child = this.#spawn(namespace, 'python3', '-I', peer);
      const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
      return async (line) => {
        child.stdin.write(`${line}\n`);
        return String((await replies.next()).value);
      };
    };
    const client = this.#clients.get(namespace) ?? start();
    this.#clients.set(namespace, client);
    return client(request);
  }

  /** Changes the addresses of `moving.test`. */
  async move(...addresses: readonly string[]): Promise<void> {
    this.#write('zone', addresses.map((address) => `${address} moving.test\n`).join(''));
    this.#dns.kill('SIGHUP');
    await until('the name has moved', async () => (await this.ask('resolve moving.test', this.host)) === addresses.toSorted().join());
  }

  /** The log of the host's DNS server. */
  get queries(): string {
    return readFileSync(join(this.#folder, 'queries'), 'utf8');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  #spawn(namespace: Namespace, ...argv: readonly string[]): PipedProcess {
    return this.#cleanup.adopt(namespace.spawn(['setpriv', '--pdeathsig=KILL', ...argv]), kill);
  }

  #write(name: string, text: string): string {
    writeFileSync(join(this.#folder, name), text);
    return join(this.#folder, name);
  }

  async #connect(namespace: Namespace, link: string, network: string): Promise<void> {
    await this.host.sh(`ip link add ${link} up type veth peer name eth0 netns ${namespace.pid}
      ${link === 'agent' ? 'ip link set agent master br0' : `ip address add ${network}.1/24 dev ${link}`}`);
    await namespace.sh(`ip address add ${network}.2/24 dev eth0; ip link set eth0 up; ip route add default via ${network}.1`);
  }

  /** Gives the host a resolver on its loopback, which holds port 53 of every address. */
  async #startNames(): Promise<void> {
    const configure = async (namespace: Namespace, files: Readonly<Record<string, string>>): Promise<void> => {
      for (const [name, text] of Object.entries({ ...files, 'nsswitch.conf': 'hosts: files dns' }))
        await namespace.sh(`mount --bind ${this.#write(`${namespace.pid}-${name}`, `${text}\n`)} /etc/${name}`);
      // This hides the sockets of this machine's name cache and firewall.
      await namespace.sh('for path in /run/nscd /run/dbus; do [ ! -d $path ] || mount -t tmpfs hidden $path; done');
    };
    await configure(this.host, {
      'resolv.conf': 'nameserver 127.0.0.53\nsearch test\noptions edns0',
      hosts: '10.1.0.7 file.test\n127.0.1.1 self.test',
    });
    await configure(this.container, { 'resolv.conf': 'nameserver 169.254.1.1\nsearch .', hosts: '' });
    const options = [
      ['no-daemon', 'conf-file=/dev/null', 'no-resolv', 'no-hosts', 'local=/#/', 'log-queries', `addn-hosts=${this.#write('zone', '')}`],
      ['host-record=db.test,10.1.0.5', 'host-record=web.test,203.0.113.5', 'cname=alias.test,db.test', 'address=/many.test/10.1.0.9'],
      ['srv-host=_mongodb._tcp.alias.test,db.test,5432', 'txt-record=db.test,replicaSet=one', 'host-record=six.test,2001:db8::6'],
    ]
      .flat()
      .map((option) => `--${option}`);
    this.#dns = this.#spawn(this.host, 'sh', '-c', 'exec dnsmasq "$@" 2>"$0"', join(this.#folder, 'queries'), ...options);
  }

  async #installRules(layout: Layout): Promise<Site> {
    const placement = {
      deployment: deploymentOf({ egressMode: 'routed', hosts: [hostOf(1)] }),
      host: hostOf(1),
      paths: hostPaths('lab', this.#folder),
    };
    const site = { ...egressSite(placement), selector: 'all()' };
    if (layout === 'a server') {
      const rules = String(firewall.resources({ ...placement, secrets: {} }).files?.[0]?.content);
      await this.host.sh('nft -f -', { input: rules.replaceAll(`"${gatewayAccount('lab')}"`, '65534') });
      return site;
    }
    await this.#connect(this.agent, 'agent', '10.230.0');
    const agents = [{ address: '10.230.0.2' } as LocalAgent];
    const cluster = { name: 'lab', bridge: 'br0', hostAddress: site.address, subnet: '10.230.0.0/24', pool, agents };
    await this.host.sh(`sysctl -qw net.ipv4.conf.br0.forwarding=1; ip route add ${pool} via 10.230.0.2; nft -f -`, {
      input: packetRules(cluster),
    });
    await this.agent.sh('nft -f -', { input: agentRules(cluster) });
    return { ...site, agents: { bridge: 'br0', namespaces: [`/proc/${this.agent.pid}/ns/net`] } };
  }

  async #startCalico(): Promise<void> {
    const urls = [`--listen-client-urls=${etcdUrl}`, `--advertise-client-urls=${etcdUrl}`, '--listen-peer-urls=http://127.0.0.1:2380'];
    this.#spawn(this.host, etcdProgram, `--data-dir=${this.#folder}/etcd`, '--log-level=fatal', '--unsafe-no-fsync', ...urls);
    await until('etcd answers', () => succeeds(this.etcdctl('endpoint health')), 60_000, 200);
    const isServer = this.agent === this.host;
    const node: CalicoNode = {
      name: 'host1',
      address: isServer ? '10.230.0.1' : '10.230.0.2',
      binDir: calicoFolder === undefined ? embeddedBin : await provideCalicoFolder(resolve(calicoFolder), this.#folder),
      runDir: this.#folder,
      network: 'lab',
      pool,
      etcd: { endpoints: [etcdUrl] },
      endpointToHost: isServer ? 'Accept' : 'Drop',
    };
    const options = { poolName: 'lab', pool, natOutgoing: false, nodes: [{ name: node.name, address: node.address, bits: 24 }] };
    const input = `const calico = (await import('${source('adapters/calico/datastore.ts')}')).createCalicoDatastore(['${etcdUrl}']);
      await calico.initialize(${JSON.stringify(options)});
      await calico.restrictEgress('enclosure', ['${pool}']);`;
    await this.host.sh(`${process.execPath} --input-type=module`, { input });
    const { command, env = {} } = felixProgram({ nodeProgram: process.execPath, sourceDir: installationRoot }, node);
    this.#spawn(this.agent, 'env', ...Object.entries(env).map((entry) => entry.join('=')), ...command).stdout.resume();
    const cni = `CNI_COMMAND=ADD CNI_CONTAINERID=one CNI_IFNAME=eth0 CNI_NETNS=/proc/${this.container.pid}/ns/net CNI_PATH=${node.binDir}`;
    await this.agent.sh(`REGENT_NODE=${process.execPath} ${cni} ${node.binDir}/calico`, { input: cniConfig(node, '0.3.1') });
    await until(
      'Felix has programmed the container',
      async () => (await this.agent.sh('nft list ruleset')).includes('calione'),
      60_000,
      200,
    );
    // Felix enables forwarding on every link, and a reload of a hardened server's sysctl files disables it again.
    if (isServer) await this.host.sh('sysctl -qw net.ipv4.ip_forward=0 net.ipv4.conf.calione.forwarding=1');
  }
}

async function kill(child: PipedProcess): Promise<void> {
  if (isAlive(child) && child.kill('SIGKILL')) await once(child, 'exit');
}
