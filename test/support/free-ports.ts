import { once } from 'node:events';
import { createServer } from 'node:net';
import { isPortFree } from '../../src/util/ports.ts';

const blockSize = 8;

/**
 * Reserves up to eight consecutive ports against other test processes, until this one exits. They lie below the ephemeral range, so that no
 * client socket takes one.
 */
export async function freePorts(count: number): Promise<readonly number[]> {
  for (let first = 20_000; ; first += blockSize) {
    const ports = Array.from({ length: count }, (_, k) => first + k);
    // An abstract socket is a lock that the kernel releases.
    const reservation = createServer().listen(`\0regent-test-ports-${first}`).unref();
    const isReserved = await once(reservation, 'listening').then(
      () => true,
      () => false,
    );
    if (isReserved && (await Promise.all(ports.map((port) => isPortFree('0.0.0.0', port)))).every(Boolean)) return ports;
  }
}

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}
