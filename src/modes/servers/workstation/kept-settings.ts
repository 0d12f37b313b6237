/** A restore on servers gives the settings that a deploy of the same file would have given the original cluster. */
import type { Manifest } from '../../../adapters/backup/manifest.ts';
import { externalMesosMemoryMib, readSettings } from '../../../domain/settings.ts';
import { impliedValues, pickValues, shownValue, valuesOf } from '../../../domain/settings/effective.ts';
import { warn, type Output } from '../../../util/output.ts';
import { liveFlags, type Deployment } from '../deployment.ts';
import { canRoute } from '../plan/egress-mode.ts';
import type { DeploymentRecord } from '../record.ts';
import { inapplicable, type ClusterFile } from './cluster-file.ts';

export interface KeptSettings {
  /** The values of `scale` and `apply` that override the file. */
  readonly applied: Deployment['values'];
  /** The setting that outlasts its key in the file. */
  readonly original: Pick<Deployment, 'egressMode'>;
}

/** Only a backup that has the deployed file tells the operator's values of these from Regent's. */
const siteFlags = /^(mesos.*|infra-etcd.*|tls.*|storage.*|network.*|containerizer|image|pool|stall-ms|host-names|name)$/;

/** Returns what the backup adds to the file, and warns of each of its settings that the restored cluster will lack. */
export function keptSettings(
  { values, settings, path }: Pick<ClusterFile, 'values' | 'settings' | 'path'>,
  manifest: Manifest,
  output: Output,
): KeptSettings {
  const { deployed } = manifest;
  const before = { ...valuesOf(readSettings([])), ...(manifest.defaults ?? impliedValues), ...manifest.settings };
  const planned = valuesOf({
    ...settings,
    mem: settings.mem ?? externalMesosMemoryMib,
    ...(settings.network !== undefined && !('egress' in values) && { egress: ['direct'] }),
  });
  const live = pickValues(before, ({ flag }, value) => liveFlags.includes(flag) && flag !== 'image' && value !== planned[flag]);
  // An unedited key does not undo `scale` or `apply`.
  const applied = pickValues(live, ({ flag }) => values[flag] === deployed?.[flag]);
  const original = before['egress-mode'] === 'routed' && canRoute(settings) ? { egressMode: 'routed' as const } : {};

  const after = { ...impliedValues, ...valuesOf(original), ...planned, ...applied };
  const chosen = { ...deployed, ...pickValues(before, ({ flag, commands }) => commands.includes('up') && !siteFlags.test(flag)) };
  const lost = pickValues(
    chosen,
    ({ flag }, value) => (flag in live || !(flag in values)) && !(flag in inapplicable) && value !== after[flag],
  );
  for (const [flag, value] of Object.entries(lost))
    warn(output, `the setting ${flag} follows ${path}, and is not restored. It was "${shownValue(flag, value)}"`);
  return { original, applied };
}

/** The restored values of `scale` and `apply` that outlast a deploy of this file. */
export function stillApplied(
  { state, deployment, move }: Pick<DeploymentRecord, 'state' | 'move'> & { readonly deployment: Pick<Deployment, 'applied' | 'values'> },
  values: ClusterFile['values'],
): Deployment['values'] {
  return state === 'stopped' && move?.orders === undefined
    ? {}
    : pickValues(deployment.applied ?? {}, ({ flag }) => values[flag] === deployment.values[flag]);
}
