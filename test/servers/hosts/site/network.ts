/** A site's Ethernet switch: a bridge in a namespace that has no link to the real machine. */
import { once } from 'node:events';
import { join } from 'node:path';
import { within } from '../../../support/deadline.ts';
import { closeInput, Namespace, type PipedProcess } from './namespace.ts';

/** The range is reserved for documentation (RFC 5737). */
export const siteAddress = (octet: number): string => `192.0.2.${octet}`;
export const routerAddress: string = siteAddress(1);
const clientRange = `${siteAddress(0)}/29`;

// A partition drops frames silently and keeps the carrier, like a failed switch uplink.
const rules = `table bridge faults {
  chain partition { type filter hook forward priority 0; }
}\n`;

export class Network {
  readonly bridge = 'site';
  readonly namespace: Namespace;
  #relay: PipedProcess | null = null;

  private constructor(namespace: Namespace) {
    this.namespace = namespace;
  }

  static async create(): Promise<Network> {
    const network = new Network(await Namespace.create());
    // A router without routes rejects outside traffic at once, so nothing waits for a timeout.
    await network.namespace.sh(
      `ip link add ${network.bridge} address ${macAddress(1)} up type bridge
      ip address add ${routerAddress}/24 dev ${network.bridge}
      sysctl --quiet --ignore --write net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=0
      nft -f -`,
      { input: rules },
    );
    return network;
  }

  /** Creates eth0 in the network namespace of a process. Ports of servers must be named `host…`. */
  async plug(port: string, octet: number, pid: number): Promise<void> {
    // After a shutdown the kernel removes the old link asynchronously.
    await this.namespace.run(['ip', 'link', 'delete', port]);
    await this.namespace.sh(
      `ip link add ${port} master ${this.bridge} up type veth peer name eth0 address ${macAddress(octet)} netns ${pid}`,
    );
  }

  /** Deleting a link is slow, so all links go down first. */
  async unplug(ports: readonly string[]): Promise<void> {
    const input = [...ports.map((port) => `link set ${port} down\n`), ...ports.map((port) => `link delete ${port}\n`)].join('');
    await this.namespace.sh('ip -batch -', { input });
  }

  /** Connects a machine that has only a network stack. Clients have the octets 2 to 7. */
  async addClient(octet: number): Promise<Namespace> {
    const client = await Namespace.create();
    await this.plug(`client${octet}`, octet, client.pid);
    await client.sh(`ip address add ${siteAddress(octet)}/24 dev eth0; ip link set eth0 up`);
    return client;
  }

  /** Drops frames between a port and the ports that match `from`. By default, clients still reach both sides. */
  async partition(port: string, from = 'host*'): Promise<void> {
    await this.#nft(`add rule bridge faults partition iifname "${port}" oifname "${from}" drop
      add rule bridge faults partition iifname "${from}" oifname "${port}" drop`);
  }

  async heal(): Promise<void> {
    await this.#nft('flush chain bridge faults partition');
  }

  /** Delays frames between servers in each direction. 0 removes the delay. */
  async setDelay(delayMs: number): Promise<void> {
    await this.namespace.sh('iptables --flush FORWARD');
    if (this.#relay !== null) await closeInput(this.#relay);
    this.#relay = null;
    if (delayMs === 0) return;
    this.#relay = this.namespace.spawn(['python3', '-I', join(import.meta.dirname, 'delay.py'), String(delayMs)]);
    await within('the delay relay starts', once(this.#relay.stdout, 'data'));
    await this.namespace.sh(`[ -d /proc/sys/net/bridge ] || modprobe br_netfilter
      sysctl --write net.bridge.bridge-nf-call-iptables=1
      iptables --append FORWARD ! --source ${clientRange} ! --destination ${clientRange} --jump NFQUEUE`);
  }

  async destroy(): Promise<void> {
    if (this.#relay !== null) await closeInput(this.#relay);
    await this.namespace.destroy();
  }

  #nft(script: string): Promise<string> {
    return this.namespace.sh('nft -f -', { input: `${script}\n` });
  }
}

const macAddress = (octet: number): string => `02:00:00:00:00:${octet.toString(16).padStart(2, '0')}`;
