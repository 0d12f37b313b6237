/** Decides how a running cluster can move from one version to another. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RegentError } from '../../domain/errors.ts';
import type { Manifest } from './manifest.ts';

export interface Release extends Pick<Manifest, 'id' | 'formats'> {
  /** The x of etcd 3.x. */
  readonly etcdMinor: number;
}

export function etcdMinorOf(root: string): number {
  return Number(/etcd\/server\/v3 v3\.(\d+)/.exec(readFileSync(join(root, 'image/etcd/go.sum'), 'utf8'))?.[1]);
}

/**
 * A rolling upgrade must be able to roll back, so a version that migrates stored data needs a restart.
 *
 * @param unknownSettings the cluster's settings that the target does not have
 * @throws {RegentError} `REGENT_DOWNGRADE` if the target cannot use the cluster's data or settings
 */
export function chooseStrategy(from: Release, to: Release, unknownSettings: readonly string[]): 'rolling' | 'restart' {
  const changes = Object.entries(from.formats).map(([kind, format]) => ({ kind, format, change: (to.formats[kind] ?? 0) - format }));
  const obstacles = [
    ...changes.filter(({ change }) => change < 0).map(({ kind, format }) => `${kind} format ${format}`),
    ...(to.etcdMinor < from.etcdMinor ? [`data of etcd 3.${from.etcdMinor}`] : []),
    ...unknownSettings.map((flag) => `the setting ${flag}`),
  ];
  if (obstacles.length > 0)
    throw new RegentError(
      'REGENT_DOWNGRADE',
      `cannot downgrade from ${from.id} to ${to.id}, which does not support ${obstacles.join(', ')}`,
      {
        next: 'Nothing was changed. Use a newer version of Regent, or restore a backup that this version wrote.',
      },
    );
  return changes.some(({ change }) => change > 0) || to.etcdMinor > from.etcdMinor ? 'restart' : 'rolling';
}
