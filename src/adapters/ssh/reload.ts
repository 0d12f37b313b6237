/** A container's sshd refuses connections for a moment while it loads new certificates, as it does after every change of the leader. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { retry } from '../../util/wait.ts';

const reloadTimeoutMs = 2_000;
const retryIntervalMs = 40;
const connectTimeoutMs = 5_000;

const isRefusal = (error: unknown): boolean =>
  error instanceof RegentError && (error.cause as NodeJS.ErrnoException | undefined)?.code === 'ECONNREFUSED';

/** Repeats a refused connection attempt for as long as a reload may take. For callers that have no retries of their own. */
export const acrossReload = <T>(open: () => Promise<T>): Promise<T> => retry(open, reloadTimeoutMs, retryIntervalMs, isRefusal);

/** Opens a TCP connection to a container's sshd. @param name the container, as the error names it */
export function connectToSshd(address: string, name = address, port = 22): Promise<Socket> {
  return acrossReload(async () => {
    const socket = connect({ host: address, port, noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 });
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(connectTimeoutMs) });
      return socket;
    } catch (cause) {
      socket.destroy();
      const next = 'Run `./regent status`.';
      throw new RegentError('REGENT_NODE_UNREACHABLE', `cannot connect to ${name}: ${errorMessageOf(cause)}`, { cause, next });
    }
  });
}
