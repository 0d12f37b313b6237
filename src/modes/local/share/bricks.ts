/** The GlusterFS volume of a cluster that release 0.8.0 or an earlier one created. This release only reads it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { bricksNeeded, isIntactBrick } from '../../../storage/glusterfs.ts';
import { tryReadJson } from '../../../util/files.ts';
import { readFormerDescription, type LocalCluster } from '../description.ts';
import { volumeMarker } from './choice.ts';
import type { Share } from './share.ts';

interface Volume {
  readonly replicas: number;
  /** Empty if the volume was never completed, and so has no files. */
  readonly intact: readonly { readonly replica: number; readonly brick: string }[];
}

const maxReplicas = 3;

/** @throws {MachineError} if the bricks that are left may lack files */
export function findVolume({ name, stateDir }: Pick<LocalCluster, 'name' | 'stateDir'>): Volume {
  const marker = tryReadJson<{ readonly bricks: readonly string[] }>(volumeMarker(stateDir));
  const replicas = marker?.bricks.length ?? Math.min(readFormerDescription(name)?.agents.length ?? maxReplicas, maxReplicas);
  const intact = Array.from({ length: replicas }, (_, replica) => ({
    replica,
    brick: join(stateDir, 'agents', `agent${replica + 1}`, 'brick/data'),
  })).filter(({ brick }) => isIntactBrick(brick));
  if (intact.length >= bricksNeeded(replicas) || (intact.length === 0 && !existsSync(volumeMarker(stateDir)))) return { replicas, intact };
  const lost = `${replicas - intact.length} of ${replicas} are missing or empty`;
  const rescue = intact.map(({ brick }) => `copy what you need from "${brick}", which may be out of date, then `).join('');
  throw new MachineError(`the bricks in "${stateDir}/agents" held the files of the cluster ${name}, but ${lost}`, {
    next: `Mount their disk, or put them back. If they are lost, ${rescue}run ${hint('down --purge', name)} and restore a backup.`,
  });
}

/** Describes the share while an earlier release still runs it. */
export function glusterShare({ name, agents }: LocalCluster): Share {
  const refuse = (): never => {
    throw new MachineError(`the share of ${name} is still on GlusterFS, which this release does not run`, {
      next: `Run ${hint('down', name)} and ${hint('up', name)}, which moves the files to a folder.`,
    });
  };
  return {
    title: 'GlusterFS',
    copies: Math.min(agents.length, maxReplicas),
    folder: null,
    check: refuse,
    claim: refuse,
    addServices: refuse,
    start: refuse,
    remount: refuse,
    replicaStates: () => Promise.resolve([]),
    space: () => null,
    warnings: () => [],
  };
}
