/** Servers that share only a network and one folder, and a workstation that logs in to them as a sudo user. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../../../src/host/cache.ts';
import { provideCeph } from '../../../../src/storage/ceph/programs.ts';
import { shareCpu, TestHost, type HostOptions } from '../test-host.ts';
import { Network, routerAddress, siteAddress } from './network.ts';
import { Workstation } from './workstation.ts';

export const sshUser = 'admin';
export const floatingAddress: string = siteAddress(100);

export type ServerOptions = Pick<HostOptions, 'debian' | 'runsEarlierReleases'>;

export interface Server {
  /** From 1. */
  readonly number: number;
  /** The host name, the workstation's SSH alias and the switch port. */
  readonly name: string;
  readonly address: string;
  readonly host: TestHost;
}

export class Site {
  readonly network: Network;
  readonly workstation: Workstation;
  readonly #options: ServerOptions;
  readonly #servers = new Map<number, Server>();
  readonly #shared = mkdtempSync('/var/tmp/test-site-share-');

  private constructor(network: Network, workstation: Workstation, options: ServerOptions) {
    this.network = network;
    this.workstation = workstation;
    this.#options = options;
  }

  static async start(size = 3, options: ServerOptions = {}): Promise<Site> {
    await shareCpu();
    // A site is offline.
    await provideCeph(cacheDirectory(), () => undefined);
    const network = await Network.create();
    const site = new Site(network, new Workstation(await network.addClient(2)), options);
    try {
      await site.workstation.start();
      const added = Array.from({ length: size }, (_, index) => site.add(index + 1));
      await Promise.allSettled(added);
      await Promise.all(added);
      return site;
    } catch (error) {
      await site.destroy();
      throw error;
    }
  }

  get servers(): readonly Server[] {
    return [...this.#servers.values()].sort((a, b) => a.number - b.number);
  }

  server(number: number): Server {
    const server = this.#servers.get(number);
    if (server === undefined) throw new Error(`the site has no server ${number}`);
    return server;
  }

  /** Runs a script on every server, and returns the outputs. */
  onAll(script: string): Promise<readonly string[]> {
    return Promise.all(this.servers.map(({ host }) => host.sh(script)));
  }

  /** Installs and boots an empty server. It replaces one with the same number, and keeps only that server's name and addresses. */
  async add(number: number, options: ServerOptions = {}): Promise<Server> {
    if (this.#servers.has(number)) await this.remove(this.server(number));
    const name = `host${number}`;
    const octet = 10 + number;
    const address = siteAddress(octet);
    const host = await TestHost.start(name, {
      ...this.#options,
      ...options,
      hasOwnDisk: true,
      shared: this.#shared,
      setup: [join(import.meta.dirname, 'server.sh'), name, address, routerAddress, sshUser, this.workstation.publicKey],
      connect: (pid) => this.network.plug(name, octet, pid),
    });
    this.#servers.set(number, { number, name, address, host });
    this.workstation.trust(name, address, readFileSync(host.path('/etc/ssh/ssh_host_ed25519_key.pub'), 'utf8'));
    return this.server(number);
  }

  /** The links go first, so that peers receive no TCP reset from the dying processes. `host.boot()` restores the power. */
  async cut(...servers: readonly Server[]): Promise<void> {
    const running = servers.filter(({ host }) => host.isRunning);
    await this.network.unplug(running.map(({ name }) => name));
    await Promise.all(running.map(({ host }) => host.powerOff()));
  }

  async remove(server: Server): Promise<void> {
    await this.cut(server);
    this.#servers.delete(server.number);
    await server.host.destroy();
  }

  async destroy(): Promise<void> {
    await Promise.all(this.servers.map(({ host }) => host.destroy()));
    await this.workstation.destroy();
    await this.network.destroy();
    rmSync(this.#shared, { recursive: true, force: true });
  }
}
