/** The definition of a healthy cluster. The daemon and the page share it, so that they agree on when an incident begins and ends. */
import { clusterIn, type ClusterFacts } from './facts.ts';

/** Whether the daemon is subscribed to the Mesos master and receives its heartbeats. */
export const isHeard = ({ masters }: ClusterFacts): boolean => masters.tags.includes('receivingHeartbeats');

/** Whether a daemon is active. Without one, the facts are stale and nothing is repaired. */
export function hasDaemon({ daemons, tags }: ClusterFacts): boolean {
  // A daemon that loads the stored state already holds the lease.
  return daemons.some(({ leads }) => leads || tags.includes('loading'));
}

export function isHealthy(facts: ClusterFacts): boolean {
  const { whole, size, containers, gateways = [], storage } = facts;
  // `whole` follows the membership statechart, which learns of a lost container slightly later, so count the members too.
  const members = Object.values(containers).filter(({ phase }) => phase === 'member');
  return (
    whole &&
    members.length === size &&
    members.every(({ etcd }) => etcd.healthy) &&
    hasDaemon(facts) &&
    gateways.every(({ answers }) => answers) &&
    storage !== 'unavailable' &&
    isHeard(facts)
  );
}

/** Whether the feed may summarize a period with these facts. */
export function isQuiet(facts: object | null): boolean {
  const cluster = clusterIn({ facts });
  return cluster !== null && isHealthy(cluster);
}
