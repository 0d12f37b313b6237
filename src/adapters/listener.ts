/** Detects from outside that a process in another host or container has exited, by connecting to its port. */
import { connect, type Socket } from 'node:net';

/** Linux may neither refuse nor reset a connection that arrives while the port closes, so one open probe is not enough. */
const probeEveryMs = 100;

/**
 * True only if the host refuses a connection. A process that was just killed may still have its socket, so this retries periodically, and
 * whenever a connection closes. A timeout proves nothing. A firewall that rejects packets is indistinguishable from an exit.
 *
 * @param timeoutMs the total time, after which the result is false
 */
export function hasListenerExited(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    // Earlier probes stay open, because a round trip may take longer than the interval.
    const sockets = new Set<Socket>();
    probe();
    const interval = setInterval(probe, probeEveryMs);
    const timeout = setTimeout(() => settle(false), timeoutMs);

    function probe(): void {
      const socket = connect({ host, port });
      sockets.add(socket);
      let isConnected = false;
      socket.on('connect', () => (isConnected = true));
      socket.on('error', ({ code }: NodeJS.ErrnoException) => {
        if (!isConnected && code !== 'ECONNRESET') settle(code === 'ECONNREFUSED');
      });
      socket.on('close', () => {
        if (sockets.delete(socket)) probe();
      });
      // A paused socket would not report that the peer has closed it.
      socket.resume();
    }

    function settle(hasExited: boolean): void {
      clearInterval(interval);
      clearTimeout(timeout);
      for (const socket of sockets) socket.destroy();
      sockets.clear();
      resolve(hasExited);
    }
  });
}
