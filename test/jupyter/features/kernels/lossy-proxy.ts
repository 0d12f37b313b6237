/** Stands in for a gateway that dies with messages in flight: it can discard the bytes of its WebSockets, and then drop them. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { until } from '../../../support/deadline.ts';
import { listening } from '../../../contract/servers.ts';

type Direction = 'toServer' | 'toBrowser';

export class LossyProxy {
  port = 0;
  /** New connections wait while this is null. */
  target: string | null;
  readonly #server: Server = createServer((client) => void this.#forward(client));
  readonly #sockets = new Set<Socket>();
  readonly #webSockets = new Set<Socket>();
  #discards: Direction | null = null;
  #discarded = 0;

  private constructor(target: string) {
    this.target = target;
  }

  static async to(address: string): Promise<LossyProxy> {
    const proxy = new LossyProxy(address);
    proxy.port = await listening(proxy.#server);
    return proxy;
  }

  /** Discards one direction until `action` is done and `bytes` are lost, then drops the WebSockets. */
  async lose(direction: Direction, bytes: number, action?: () => Promise<unknown>): Promise<void> {
    [this.#discards, this.#discarded] = [direction, 0];
    await action?.();
    await until('messages are lost', () => this.#discarded >= bytes);
    for (const socket of this.#webSockets) socket.destroy();
    this.#discards = null;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #forward(client: Socket): Promise<void> {
    this.#sockets.add(client.on('error', () => undefined));
    const upstream = connect(8888, await until('Jupyter serves', () => this.target, 120_000, 20)).on('error', () => undefined);
    const pass = (from: Socket, to: Socket, direction: Direction): void => {
      from.on('close', () => to.end());
      from.on('data', (bytes: Buffer) => {
        if (this.#webSockets.has(client) && this.#discards === direction) this.#discarded += bytes.length;
        else to.write(bytes);
        if (bytes.toString('latin1', 0, 12) === 'HTTP/1.1 101') this.#webSockets.add(client);
      });
    };
    pass(client, upstream, 'toServer');
    pass(upstream, client, 'toBrowser');
  }
}
