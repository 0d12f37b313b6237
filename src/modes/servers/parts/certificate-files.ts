/** Certificates on a host. `NAME.pem` holds the current certificate and its key, and `NAME.pem.series` all of them. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { KeyedCertificate } from '../../../adapters/tls/authority.ts';
import { isDueForRenewal } from '../../../adapters/tls/series.ts';
import { gatewayFileMode, gatewayFolder } from './gateway-account.ts';
import type { HostPaths } from '../paths.ts';
import { readIfPresent, writeIfChanged } from './support.ts';
import { attempt } from '../../../util/attempt.ts';

const suffix = '.series';

export const seriesFile = (pem: string): string => pem + suffix;

/** Empty if the file is missing or damaged. */
export function readSeries(pem: string): readonly KeyedCertificate[] {
  return attempt(() => [...(JSON.parse(readIfPresent(seriesFile(pem))) as KeyedCertificate[])]) ?? [];
}

/**
 * Installs the certificates for the present date. The choice depends on nothing else, so it recovers from a clock that was wrong.
 *
 * @returns the files that changed
 */
export function installCurrentCertificates(paths: HostPaths): readonly string[] {
  return globSync(join(paths.config, '*', `*.pem${suffix}`)).flatMap((file) => {
    const pem = file.slice(0, -suffix.length);
    const series = readSeries(pem);
    const current = series.find((pair) => !isDueForRenewal(pair)) ?? series.at(-1);
    const mode = pem.startsWith(`${gatewayFolder(paths)}/`) ? gatewayFileMode : 0o600;
    return current !== undefined && writeIfChanged(pem, current.certificate + current.privateKey, mode) ? [pem] : [];
  });
}
