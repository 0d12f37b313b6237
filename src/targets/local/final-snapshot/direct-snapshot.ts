import { hasLeader, rankSources } from '../../../domain/snapshot-source.ts';
import type { Snapshot } from '../../../domain/snapshots.ts';
import type { LocalCluster } from '../description.ts';
import { openMembers } from './members.ts';

/** Takes a snapshot for a daemon that cannot (release 8e28db5), and returns all snapshots, newest first. */
export async function takeDirectSnapshot(cluster: LocalCluster): Promise<readonly Snapshot[]> {
  const members = await openMembers(cluster);
  const survey = await members.survey();
  return (await members.save(rankSources(survey), !hasLeader(survey))).snapshots;
}
