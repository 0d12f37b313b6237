/** Whether a program of another machine or container has ended, seen from outside at the port where it listened. */
import { connect } from 'node:net';

/** What became of a connection: refused, broken after it was made, or neither within the time. */
type Fate = 'refused' | 'ended' | 'silent';

/**
 * True only where the machine answers and refuses the port. A program that was killed a moment ago still has its socket: the connection
 * to it is waited out, and another one is tried. Where nothing answers, that says nothing of the program. A firewall that refuses packets
 * looks like a program that has ended.
 *
 * @param withinMs for all of it; false after that
 */
export async function hasEnded(host: string, port: number, withinMs: number): Promise<boolean> {
  const untilMs = performance.now() + withinMs;
  for (;;) {
    const leftMs = untilMs - performance.now();
    const fate = leftMs <= 0 ? 'silent' : await fateOfConnection(host, port, leftMs);
    if (fate !== 'ended') return fate === 'refused';
  }
}

function fateOfConnection(host: string, port: number, withinMs: number): Promise<Fate> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (fate: Fate): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(fate);
    };
    const timer = setTimeout(() => settle('silent'), withinMs);
    let isMade = false;
    socket.on('connect', () => (isMade = true));
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      settle(code === 'ECONNREFUSED' ? 'refused' : isMade || code === 'ECONNRESET' ? 'ended' : 'silent'),
    );
    socket.on('close', () => settle('ended'));
    // Without it the other side's end would not be seen.
    socket.resume();
  });
}
