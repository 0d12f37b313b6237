/** Reads a local GlusterFS volume for a copy. A brick alone may lack changes that have not healed, so the copy goes through a client. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../../domain/errors.ts';
import { volume } from '../../../../storage/bricks.ts';
import type { ShareSource } from '../../../../storage/share-copy.ts';
import { tryCommand } from '../../../../util/process.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import type { LocalCluster } from '../../description.ts';
import { volumeMarker } from '../choice.ts';
import { brickOf, bricksOf } from './bricks.ts';

const clientOptions = [
  '--read-only',
  '--acl',
  '--capability',
  // Nothing writes meanwhile.
  '--attribute-timeout=600',
  '--entry-timeout=600',
  // A listing comes from one brick, whose copy of a listed file may be out of date.
  '--use-readdirp=no',
  '--xlator-option=*-md-cache.force-readdirp=off',
];

/** Each use starts a new client with an empty cache. The volume must be running. */
export function volumeSource(cluster: LocalCluster): ShareSource {
  const [agent] = cluster.agents;
  if (agent === undefined) throw new MachineError('a local cluster needs at least one agent');
  // `enterGluster` has a /run of its own.
  const folder = '/run/export';
  const client = `glusterfs --log-level=WARNING --volfile-server=${agent.address} --volfile-id=/${volume} '${clientOptions.join("' '")}'`;
  // Without the check, a client that had failed would leave an empty folder to copy.
  const script = `mkdir -p "$0" && ${client} "$0" && mountpoint -q "$0" && exec "$@"; echo cannot mount the volume >&2; exit 1`;
  return { folder, wrapper: [agentFolders(cluster, agent).enterGluster, 'sh', '-c', script, folder] };
}

/** The disk space of the fullest brick's files. It works on a stopped volume, and on one that is changing. */
export async function volumeMib(cluster: LocalCluster): Promise<number> {
  const usedMib = async (brick: string): Promise<number> => {
    const { stdout } = await tryCommand('du', ['-sm', `--exclude=${brick}/.glusterfs`, brick], { timeoutMs: Infinity });
    return Number.parseInt(stdout) || 0;
  };
  return Math.max(...(await Promise.all(bricksOf(cluster).map((agent) => usedMib(brickOf(cluster, agent))))));
}

/** Starting such a volume would create an empty one, whose copy would then replace the real files. */
export function hasLostBricks(cluster: LocalCluster): boolean {
  const bricks = bricksOf(cluster).flatMap((agent) => [brickOf(cluster, agent), `${brickOf(cluster, agent)}.former`]);
  return existsSync(volumeMarker(cluster.stateDir)) && !bricks.some((brick) => existsSync(join(brick, '.glusterfs')));
}
