import { createServer, type AddressInfo } from 'node:net';
import { once } from 'node:events';
import { MachineError } from '../domain/errors.ts';

export async function isPortFree(address: string, port: number): Promise<boolean> {
  return (await listenError(address, port)) === null;
}

/** A port of that address that is free now. */
export async function freePort(address: string): Promise<number> {
  const probe = createServer();
  await once(probe.listen(0, address), 'listening').catch((cause: Error) => {
    const next = 'Choose another --inspect ADDRESS:PORT, or off.';
    throw new MachineError(`--inspect: ${address} is unavailable: ${cause.message}`, { cause, next });
  });
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  return port;
}

/** The error from listening at that address; `null` if listening succeeds. */
export function listenError(address: string, port: number): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', resolve);
    probe.listen(port, address, () => probe.close(() => resolve(null)));
  });
}
