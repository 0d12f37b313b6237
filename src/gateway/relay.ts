/**
 * One address for several daemons of one machine: what connects there is handed on to whichever listens at a path now. A daemon that is
 * frozen would keep an address of its own.
 */
import { statSync, watch } from 'node:fs';
import { createConnection, createServer, type Socket } from 'node:net';
import { basename, dirname } from 'node:path';

export interface RelayOptions {
  readonly address: string;
  readonly port: number;
  /** Of a UNIX socket; its folder is there. */
  readonly path: string;
  readonly log: (event: string, detail?: Readonly<Record<string, unknown>>) => void;
}

const tryAgainMs = 2_000;

export function startRelay({ address, port, path, log }: RelayOptions): { close(): void } {
  /** Each connection, and the socket that it was handed on to. */
  const open = new Map<Socket, number | null>();
  const server = createServer({ allowHalfOpen: true }, (outer) => {
    const inner = createConnection({ path, allowHalfOpen: true });
    open.set(outer, inodeOf(path));
    outer.once('close', () => open.delete(outer));
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ] as const) {
      from.pipe(to);
      // An end that breaks off closes the other one; what was sent before is still handed on.
      from.on('error', () => undefined);
      from.on('close', () => to.destroySoon());
    }
  });
  // Another daemon listens there from now on: clients of the one before connect again, and reach it.
  const moves = watch(dirname(path), (_, name) => {
    if (name !== basename(path)) return;
    const now = inodeOf(path);
    for (const [socket, then] of open) if (then !== now) socket.destroy();
  });
  const listen = (): void => void server.listen(port, address);
  let again: NodeJS.Timeout | undefined;
  server.on('error', (error) => {
    log('the relay cannot listen; retrying', { address, port, error: error.message });
    again = setTimeout(listen, tryAgainMs);
  });
  listen();
  return {
    close() {
      clearTimeout(again);
      moves.close();
      server.close();
      for (const socket of open.keys()) socket.destroy();
    },
  };
}

function inodeOf(path: string): number | null {
  return statSync(path, { throwIfNoEntry: false })?.ino ?? null;
}
