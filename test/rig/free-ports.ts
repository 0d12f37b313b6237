import { isPortFree } from '../../src/targets/local/preconditions.ts';

/** Consecutive ports below the ephemeral range, so that no client socket takes one. */
export async function freePorts(count: number): Promise<readonly number[]> {
  for (let first = 20_000 + (process.pid % 10_000); ; first += count) {
    const ports = Array.from({ length: count }, (_, k) => first + k);
    if ((await Promise.all(ports.map((port) => isPortFree('127.0.0.1', port)))).every(Boolean)) return ports;
  }
}
