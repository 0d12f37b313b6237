/** The setting `storage` of a local cluster, which is fixed when the cluster is created. */
import { resolve } from 'node:path';
import { UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { readSettings, type SettingSource } from '../../../domain/settings.ts';
import { shellQuote } from '../../../util/shell.ts';
import type { LocalCluster } from '../description.ts';
import { droppedBy, mergeSettings, type ExistingSettings, type MergedSettings } from '../settings/merge-settings.ts';

/** The commands that move a cluster to another storage, and keep the original until the copy runs. @param wanted `undefined` for GlusterFS */
function howToMove(name: string, wanted: string | undefined): string {
  const repository = '--repository DIR --password-file FILE';
  const target = wanted === undefined ? '--unset storage' : `--storage ${shellQuote(wanted)}`;
  return (
    `To move the files, run ${hint(`backup ${repository}`, name)} while the cluster is up, then ${hint('down', name)} and ` +
    `\`./regent restore --name NEW --from ${name} ${repository} ${target}\`. To keep the name, see docs/reference/storage.md.`
  );
}

/**
 * Like `mergeSettings`, and keeps the storage of an existing cluster, also with `--reset`.
 * @throws {UsageError} if the user asks for another storage, or for a cache that a folder does not have
 */
export function mergeKeepingStorage(
  sources: readonly SettingSource[],
  options: Readonly<Record<string, unknown>>,
  existing: ExistingSettings,
  cluster: Pick<LocalCluster, 'storage'> | null,
): MergedSettings {
  const { name, storage: given, shareCache = 'off' } = readSettings(sources);
  const dropping = droppedBy(options).get('storage');
  const restored = dropping === undefined ? existing.saved['storage'] : undefined;
  const storage = cluster === null ? (given ?? restored) : cluster.storage?.given;
  // Up to 0.6.0, `up` saved this setting from a file or the environment, and used GlusterFS all the same. Such a value stays ignored.
  const accepted = storage ?? (options['storage'] === undefined ? existing.saved['storage'] : undefined);
  const isChanged =
    given === undefined ? storage !== undefined && dropping === '--unset' : accepted === undefined || resolve(given) !== resolve(accepted);
  const place = storage === undefined ? 'on GlusterFS' : `in "${storage}"`;
  if (isChanged)
    throw new UsageError(`storage: the cluster ${name} keeps its files ${place}, which cannot change in place`, {
      next: howToMove(name, given),
    });
  if (storage !== undefined && shareCache !== 'off')
    throw new UsageError('share-cache applies only to GlusterFS, so it cannot be combined with storage', { next: 'Omit share-cache.' });
  const merged = mergeSettings([...sources, { place: () => 'storage', values: { storage } }], options, existing);
  return { ...merged, settings: { ...merged.settings, storage, ...(storage !== undefined && { shareCache: 'off' }) } };
}
