import { connect } from 'node:net';

/** Whether a TCP connection to that address succeeds in time. */
export function accepts(address: string, port: number, timeoutMs = 1_000): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: timeoutMs });
    const end = (answer: boolean) => (): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('connect', end(true));
    // After this process was busy, timers fire before pending I/O events, so let a completed connection be reported first.
    socket.once('timeout', () => setImmediate(end(false)));
    socket.once('error', end(false));
  });
}
