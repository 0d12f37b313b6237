/** A one-time lookup of the leading master in ZooKeeper. */
import { RegentError } from '../../domain/errors.ts';
import type { Masters } from '../../domain/mesos/masters.ts';
import { masterUrl } from '../../protocols/mesos/leading-master.ts';
import { followLeader } from '../zookeeper/follow-leader.ts';

export type ZooKeeperMasters = Extract<Masters, { kind: 'zookeeper' }>;

/** Returns the leader's base URL. Rejects with `REGENT_ZOOKEEPER`, or with `REGENT_MESOS_UNREACHABLE` if there is no leader in time. */
export async function findLeader(masters: ZooKeeperMasters, scheme: 'http' | 'https', timeoutMs: number): Promise<string> {
  const controller = new AbortController();
  const signal = AbortSignal.any([controller.signal, AbortSignal.timeout(timeoutMs)]);
  let found: string | null = null;
  await followLeader({ ...masters, signal, timeoutMs }, (data) => {
    found = data === null ? null : leaderUrl(data, scheme, masters.path);
    if (found !== null) controller.abort();
  });
  if (found === null) throw noLeader(masters.path);
  return found;
}

/** The base URL in a master's ZooKeeper node. Throws `REGENT_MESOS_BROKEN` if the data is invalid. */
export function leaderUrl(data: string, scheme: 'http' | 'https', path: string): string {
  const url = masterUrl(data, scheme);
  if (url === null)
    throw new RegentError('REGENT_MESOS_BROKEN', `invalid master record in ZooKeeper at ${path}`, {
      next: "Check that this path matches the masters' --zk.",
    });
  return url;
}

export function noLeader(path: string): RegentError {
  return new RegentError('REGENT_MESOS_UNREACHABLE', `ZooKeeper has no leading master in ${path}`, {
    next: 'Check that the masters are running and use this path in --zk.',
  });
}
