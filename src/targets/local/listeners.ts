/** The targets of the isolation check (C9): the cluster's own control ports and a canary. Other programs are never targets. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { command } from '../../util/process.ts';
import { membersOf } from './cgroups.ts';
import { openToContainers } from './control-plane.ts';
import type { RigAgent, RigDescription } from './description.ts';

export interface Listener {
  readonly address: string;
  readonly port: number;
  /** The owner, as a phrase that follows "of". */
  readonly of: string;
}

/** The cluster's TCP listeners on its bridge address and in its agents' namespaces, except those that containers may use. */
export async function controlListeners(rig: RigDescription): Promise<readonly Listener[]> {
  const listed = await Promise.all([hostListeners(rig), ...rig.agents.map(agentListeners)]);
  const open = openToContainers(rig);
  return listed.flat().filter(({ address, port }) => !open.some((service) => service.address === address && service.port === port));
}

/** The host's namespace is shared with other programs, so a socket counts only if a process in the cluster's cgroup holds it. */
async function hostListeners({ name, hostAddress }: RigDescription): Promise<readonly Listener[]> {
  const ports = listeningPorts(await command('ss', ['-Hltnp']), hostAddress, membersOf(name));
  return ports.map((port) => ({ address: hostAddress, port, of: 'this machine' }));
}

async function agentListeners({ name, netns, address }: RigAgent): Promise<readonly Listener[]> {
  if (!existsSync(netns)) return [];
  const ports = listeningPorts(await command('nsenter', [`--net=${netns}`, 'ss', '-Hltn']), address);
  return ports.map((port) => ({ address, port, of: name }));
}

/**
 * The ports that accept connections at `address`.
 *
 * @param text the output of `ss -Hltn`, with `-p` if `owners` is given
 * @param owners only sockets held by one of these processes count
 */
export function listeningPorts(text: string, address: string, owners?: readonly number[]): readonly number[] {
  const hosts = ['0.0.0.0', '*', '[::]', address, `[::ffff:${address}]`];
  const ports = text.split('\n').flatMap((line) => {
    const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(line.trim().split(/\s+/)[3] ?? '') ?? [];
    const isOwned = owners?.some((pid) => line.includes(`",pid=${pid},fd=`)) ?? true;
    return isOwned && hosts.includes(host) ? [Number(port)] : [];
  });
  return [...new Set(ports)];
}

/** Stands in for the host's other services: a container that reaches this arbitrary port could reach those too. */
export class Canary {
  readonly #server = createServer((socket) => socket.destroy()).unref();
  readonly #address: string;
  #listening: Promise<unknown> | undefined;

  constructor(address: string) {
    this.#address = address;
  }

  /** Starts listening on the first call. Rejects if the host lacks the address; the next call tries again. */
  async open(): Promise<Listener> {
    this.#listening ??= once(this.#server.listen(0, this.#address), 'listening').catch((error: unknown) => {
      this.#listening = undefined;
      throw error;
    });
    await this.#listening;
    return { address: this.#address, port: (this.#server.address() as AddressInfo).port, of: 'the canary on this machine' };
  }

  close(): void {
    this.#server.close();
  }
}
