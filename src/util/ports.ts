import { createServer, type AddressInfo } from 'node:net';
import { MachineError } from '../domain/errors.ts';

export async function isPortFree(address: string, port: number): Promise<boolean> {
  return (await listenError(address, port)) === null;
}

/** A port of that address that is free now. */
export function freePort(address: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const probe = createServer();
    probe.once('error', (error) =>
      reject(
        new MachineError(`--inspect: ${address} is unavailable: ${error.message}`, {
          cause: error,
          next: 'Choose another --inspect ADDRESS:PORT, or off.',
        }),
      ),
    );
    probe.listen(0, address, () => {
      const { port } = probe.address() as AddressInfo;
      probe.close(() => resolve(port));
    });
  });
}

/** The error from listening at that address; `null` if listening succeeds. */
export function listenError(address: string, port: number): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', resolve);
    probe.listen(port, address, () => probe.close(() => resolve(null)));
  });
}
