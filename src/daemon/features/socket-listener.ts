import { mkdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname } from 'node:path';
import { takePath } from '#inspector/take-path.ts';
import { openConnection } from '../../api/transport.ts';
import { httpOptions } from '../api-server.ts';
import type { Feature } from '../context.ts';

/**
 * Serves the API on a UNIX socket that only the daemon's user can open. The path belongs to the active daemon. A sole daemon takes it at
 * once, so that `status` can show that it is waiting for the lease.
 */
export const socketListener: Feature = async ({ settings: { socket, standbys }, actor, api, log, onActive, onStop }) => {
  const failed = (err: unknown): void => log.error({ err, socket }, 'cannot serve the API on its socket');
  const listen = async (): Promise<void> => {
    const server = api.attach(createServer(httpOptions));
    const mask = process.umask(0o077);
    try {
      mkdirSync(dirname(socket), { recursive: true });
      await takePath(server, socket);
      server.on('error', failed);
      onStop(() => void server.close());
    } catch (error) {
      failed(error);
    } finally {
      process.umask(mask);
    }
  };
  onActive(listen);
  // After any other exit the file stays, so that commands report a daemon that is down instead of no cluster.
  onStop(() => actor.getSnapshot().hasTag('tornDown') && rmSync(socket, { force: true }));
  if (standbys === 0 && !(await isInUse(socket))) await listen();
};

async function isInUse(socket: string): Promise<boolean> {
  const connection = await openConnection({ socket }, AbortSignal.timeout(1_000)).catch(() => null);
  connection?.destroy();
  return connection !== null;
}
