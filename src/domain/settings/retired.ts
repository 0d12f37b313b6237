/** The settings, values and defaults that a release has removed. Stored settings lose them, and the user's input is refused. */
import { UsageError } from '../errors.ts';
import { excerpt } from './messages.ts';

export interface RetiredSetting {
  readonly flag: string;
  /** Every spelling of the removed values, in lower case. Absent if the whole setting is removed. */
  readonly values?: readonly string[];
  /** The first release without it. */
  readonly release: string;
  /** A sentence that says why it is no longer needed. */
  readonly reason: string;
}

/** Never delete an entry: a stopped cluster or a backup of any earlier release may still hold it. */
export const retiredSettings: readonly RetiredSetting[] = [
  { flag: 'share-cache', release: '0.9.0', reason: 'The share is now a folder or CephFS, and neither has a cache to choose.' },
  { flag: 'storage-bricks', release: '0.9.0', reason: "The storage's metrics now come from Regent's own CephFS." },
  { flag: 'etcd-fsync', release: '0.9.0', reason: 'etcd now always syncs its writes.' },
];

/** Without a value, finds only a setting that is removed as a whole. */
export function findRetired(flag: string, value?: string): RetiredSetting | undefined {
  const text = value?.trim().toLowerCase();
  return retiredSettings.find((each) => each.flag === flag && (each.values?.some((retired) => retired === text) ?? true));
}

/** Migrates stored settings, so that the default applies in place of a retired value. Call it wherever they are read. */
export function withoutRetired(stored: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(stored).filter(([flag, value]) => findRetired(flag, value) === undefined));
}

/** Defaults that existing clusters do not keep. Each is still a valid value, and stays in effect if the operator has given it. */
const formerDefaults: Readonly<Record<string, string>> = { checkpoints: 'opt-in' };

export const isFormerDefault = (flag: string, value: unknown): boolean => flag in formerDefaults && formerDefaults[flag] === value;

/** Migrates the defaults that a cluster or a backup has stored. Call it wherever they are read. */
export function withoutFormerDefaults(stored: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(withoutRetired(stored)).filter(([flag, value]) => !isFormerDefault(flag, value)));
}

/**
 * Checks the user's input.
 * @param place names where the setting was given, such as `--share-cache`
 * @throws {UsageError} if the setting or its value is retired
 */
export function refuseRetired(place: string, flag: string, value?: string): void {
  const retired = findRetired(flag, value);
  if (retired === undefined) return;
  const subject = retired.values === undefined ? `the setting ${flag}` : `the value "${excerpt(value ?? '')}" of ${flag}`;
  throw new UsageError(`${place}: ${subject} was removed in Regent ${retired.release}`, { next: `Delete this setting. ${retired.reason}` });
}
