import type { Store } from '#inspector/web/model/store.ts';
import { withDisplayNames } from '../display-names.ts';
import { clusterIn, type ClusterFacts } from '../facts.ts';
import { labIn } from '../lab-facts.ts';

/** Returns the cluster's facts at a feed position, or `null` if there are none or the feed is a lab's. */
export function clusterAt(store: Store, position: number): ClusterFacts | null {
  const facts = recordedAt(store, position);
  return facts === null || facts.displayNames !== undefined ? facts : (upgraded.get(facts) ?? upgrade(store, position));
}

function recordedAt(store: Store, position: number): ClusterFacts | null {
  const facts = store.facts.at(position) ?? null;
  return labIn(facts) === null ? clusterIn({ facts }) : null;
}

const upgraded = new WeakMap<ClusterFacts, ClusterFacts>();

/** If a recording has no display names, they are derived from the facts up to the position. */
function upgrade(store: Store, position: number): ClusterFacts | null {
  const pending: ClusterFacts[] = [];
  let latest: ClusterFacts | undefined;
  for (const [at] of store.facts.backwards(position)) {
    const facts = recordedAt(store, at);
    if (facts === null) continue;
    latest = upgraded.get(facts);
    if (latest !== undefined) break;
    pending.push(facts);
  }
  for (const facts of pending.reverse()) upgraded.set(facts, (latest = withDisplayNames(facts, latest?.displayNames)));
  return latest ?? null;
}
