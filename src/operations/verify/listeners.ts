/** Finds and provides the targets of the isolation check (C9) on a host. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import type { Listener } from './cluster-view.ts';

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
