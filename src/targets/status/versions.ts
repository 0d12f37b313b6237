import type { DeploymentStatus } from '../../domain/host-health.ts';
import type { ClusterStatus } from '../../domain/status.ts';
import { version as packageVersion } from '../../util/installation.ts';

export interface VersionReport {
  /** What the cluster runs; `null` for a release that did not report it. Except with `run`, both versions end in a content hash. */
  readonly version: string | null;
  readonly commandVersion: string;
  readonly text: string;
}

export async function versionReport(
  name: string,
  isLocal: boolean,
  status: ClusterStatus,
  deployment?: DeploymentStatus,
): Promise<VersionReport> {
  const deployed = deployment?.hosts.find((host) => host.name === status.host)?.report?.version;
  const { version, commandVersion, upgradingTo } = isLocal
    ? (await import('../local/access/versions.ts')).localVersions(name)
    : deployed !== undefined
      ? { version: deployed, commandVersion: (await import('../../provision/versions/manifest.ts')).commandVersion(), upgradingTo: null }
      : { version: status.version ?? null, commandVersion: packageVersion, upgradingTo: null };
  const shown = version ?? 'an earlier release';
  if (upgradingTo !== null)
    return { version, commandVersion, text: `${shown}, upgrading to ${upgradingTo} (if that was interrupted, run \`./regent upgrade\`)` };
  const note = version === commandVersion ? '' : ` (this command is ${commandVersion}; \`./regent upgrade\` switches to it)`;
  return { version, commandVersion, text: shown + note };
}
