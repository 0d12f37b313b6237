/** Where a local cluster serves Jupyter and the inspector. */
import { UsageError } from '../../../domain/errors.ts';
import { parseInspect, parseListen } from '../../../domain/settings.ts';
import { checkPortFree } from '../../../host/checks/host.ts';
import { freePort, isPortFree } from '../../../util/ports.ts';

/**
 * Jupyter's address. Unless it is fixed, the first free one of: the previous port, the default port, any port.
 *
 * @throws {MachineError} if a fixed address is in use
 */
export async function listenAddress(wanted: string, isFixed: boolean, previous: string | undefined): Promise<string> {
  const listen = parseListen(wanted);
  if (listen === null) throw new UsageError(`--listen: "${wanted}" is not allowed`);
  if (!isFixed) return firstFree(listen.address, [previous, wanted]);
  await checkPortFree(listen.address, listen.port);
  return wanted;
}

/** Resolves port 0 once, so that a restarted daemon keeps its inspector's URL. */
export async function inspectAddress(wanted: string, previous: string | undefined): Promise<string> {
  const inspect = parseInspect(wanted);
  return inspect?.port === 0 ? firstFree(inspect.address, [previous]) : wanted;
}

async function firstFree(address: string, candidates: readonly (string | undefined)[]): Promise<string> {
  for (const candidate of candidates.map((text) => parseListen(text ?? '')))
    if (candidate?.address === address && (await isPortFree(address, candidate.port))) return `${address}:${candidate.port}`;
  return `${address}:${await freePort(address)}`;
}
