/** The setting `storage` of a local cluster, which is fixed when the cluster is created. */
import { normalize } from 'node:path';
import { UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { readSettings, type SettingSource } from '../../../domain/settings.ts';
import { shellQuote } from '../../../util/shell.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { droppedBy, mergeSettings, type ExistingSettings, type MergedSettings } from '../settings/merge-settings.ts';
import type { ShareChoice } from './choice.ts';

/** The commands that move a cluster to another storage, and keep the original until the copy runs. @param wanted `undefined` for the default */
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
 * @throws {UsageError} if the user asks for another storage
 */
export function mergeKeepingStorage(
  sources: readonly SettingSource[],
  options: Readonly<Record<string, unknown>>,
  existing: ExistingSettings,
  cluster: ShareChoice | null,
): MergedSettings {
  const { name, storage: given, storageSize } = readSettings(sources);
  const dropping = droppedBy(options).get('storage');
  const restored = dropping === undefined ? existing.saved['storage'] : undefined;
  const storage = cluster === null ? (given ?? restored) : settingOf(cluster);
  const isChanged =
    given === undefined ? storage !== undefined && dropping === '--unset' : storage === undefined || !isSame(given, storage);
  const place = storage === undefined ? 'in its state directory' : storage === replicated ? 'on replicated storage' : `in "${storage}"`;
  if (isChanged)
    throw new UsageError(`storage: the cluster ${name} keeps its files ${place}, which cannot change in place`, {
      next: howToMove(name, given),
    });
  if (storageSize !== undefined && storage !== replicated)
    throw new UsageError('storage-size applies only to replicated storage', {
      next: 'Omit it, or create a cluster with --storage replicated.',
    });
  const merged = mergeSettings([...sources, { place: () => 'storage', values: { storage } }], options, existing);
  return { ...merged, settings: { ...merged.settings, storage } };
}

const settingOf = ({ ownShare, storage }: ShareChoice): string | undefined => (ownShare === 'ceph' ? replicated : storage?.given);

const isSame = (one: string, other: string): boolean => normalize(`${one}/`) === normalize(`${other}/`);
