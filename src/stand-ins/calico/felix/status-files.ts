/**
 * Writes one file per programmed endpoint to `<prefix>/endpoint-status`, so that the program that starts a workload can wait for it. Names
 * and contents match Calico 3.31 (libcalico-go, packages "names" and "epstatusfile").
 */
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryRead } from '../../../util/files.ts';
import { formatAddress } from './ipv4.ts';
import type { Endpoint } from './model.ts';

const temporaryName = '.new';

/** Equivalent to Go's url.PathEscape, which escapes a different set of characters than encodeURIComponent. */
const pathEscape = (part: string): string =>
  part.replaceAll(/[^\w.~$&+=:@-]/gu, (character) =>
    encodeURIComponent(character).replaceAll(/[!'()*]/g, (plain) => `%${plain.charCodeAt(0).toString(16).toUpperCase()}`),
  );

/** For example, `cni default%2F<container id> eth0`. */
export function statusFileName({ orchestrator, namespace, workload, endpoint }: Endpoint): string {
  return [orchestrator, `${namespace}/${workload}`, endpoint].map(pathEscape).join(' ');
}

const contentsOf = (endpoint: Endpoint): string =>
  JSON.stringify({
    ifaceName: endpoint.interfaceName,
    mac: endpoint.mac,
    ipv4Nets: endpoint.addresses.map(({ base }) => `${formatAddress(base)}/32`),
  });

/** Makes the folder hold exactly these endpoints' files. Each file is replaced atomically. */
export function writeStatusFiles(prefix: string, endpoints: readonly Endpoint[]): void {
  const folder = join(prefix, 'endpoint-status');
  mkdirSync(folder, { recursive: true });
  const wanted = new Map(endpoints.map((endpoint) => [statusFileName(endpoint), contentsOf(endpoint)]));
  for (const name of readdirSync(folder)) if (!wanted.has(name)) rmSync(join(folder, name), { force: true, recursive: true });
  for (const [name, contents] of wanted) {
    if (tryRead(join(folder, name)) === contents) continue;
    writeFileSync(join(folder, temporaryName), contents);
    renameSync(join(folder, temporaryName), join(folder, name));
  }
}
