/** The fields of a Mesos offer that placement uses. Quantities are in thousandths of a CPU and of a MiB, which is Mesos' precision. */
export interface PlacementOffer {
  readonly offerId: string;
  readonly agentId: string;
  readonly hostname: string;
  readonly cpusMillis: number;
  readonly memMillis: number;
  /** The agent's attributes, as text. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Whether the agent is scheduled for maintenance. */
  readonly isLeaving?: boolean;
  /** Why no container may start on the agent, with the next step. */
  readonly obstacle?: string;
}

/** Mesos' request to release an agent's resources before scheduled maintenance. */
export interface InverseOffer {
  readonly offerId: string;
  readonly agentId: string;
  /** Set once the maintenance window has started. */
  readonly hasStarted?: true;
}

export interface Need {
  readonly cpusMillis: number;
  readonly memMillis: number;
}

/** Returns an agent's placement penalty for recent launch failures; 0 for none. */
export type AgentPenalty = (agentId: string) => number;

const noPenalty: AgentPenalty = () => 0;

/** Whether a container may start on the offer, and has room there. */
export function fits(offer: PlacementOffer, need: Need): boolean {
  return offer.obstacle === undefined && offer.cpusMillis >= need.cpusMillis && offer.memMillis >= need.memMillis;
}

/**
 * Chooses up to `count` offers to launch on. Among those that fit, it prefers the agent with the lowest penalty, then the one with the
 * fewest of the cluster's containers, which spreads them over the agents. Ties go to the most free CPUs and then to the lower agent id, so
 * that the choice is deterministic. It uses a heap, because a thousand agents may offer at once.
 *
 * @param load the number of the cluster's containers, by agent id. Each choice adds to it
 */
export function chooseOffers<O extends PlacementOffer>(
  offers: readonly O[],
  need: Need,
  load: Readonly<Record<string, number>>,
  count: number,
  distrust: AgentPenalty = noPenalty,
): readonly O[] {
  const loads = new Map<string, number>();
  const loadOf = ({ agentId }: O): number => loads.get(agentId) ?? load[agentId] ?? 0;
  const heap = offers.flatMap((offer, order): Candidate<O>[] =>
    fits(offer, need) ? [{ offer, order, load: loadOf(offer), distrust: distrust(offer.agentId) }] : [],
  );
  for (let index = (heap.length >> 1) - 1; index >= 0; index -= 1) siftDown(heap, index);
  const chosen: O[] = [];
  while (chosen.length < count) {
    const best = heap[0];
    if (best === undefined) break;
    const known = loadOf(best.offer);
    if (best.load !== known) {
      // Another offer of this agent has been chosen since, so the candidate is ranked again with the new load.
      heap[0] = { ...best, load: known };
    } else {
      chosen.push(best.offer);
      loads.set(best.offer.agentId, known + 1);
      const last = heap.pop();
      if (last !== undefined && heap.length > 0) heap[0] = last;
    }
    siftDown(heap, 0);
  }
  return chosen;
}

interface Candidate<O> {
  readonly offer: O;
  /** Its index in the offers, which is the final tie-breaker. */
  readonly order: number;
  readonly load: number;
  readonly distrust: number;
}

function isBetter(a: Candidate<PlacementOffer>, b: Candidate<PlacementOffer>): boolean {
  if (a.distrust !== b.distrust) return a.distrust < b.distrust;
  if (a.load !== b.load) return a.load < b.load;
  if (a.offer.cpusMillis !== b.offer.cpusMillis) return a.offer.cpusMillis > b.offer.cpusMillis;
  if (a.offer.agentId !== b.offer.agentId) return a.offer.agentId < b.offer.agentId;
  return a.order < b.order;
}

/** Sifts the candidate at `from` down a binary heap. Both of its subtrees must already be heaps. */
function siftDown<O extends PlacementOffer>(heap: Candidate<O>[], from: number): void {
  let index = from;
  for (;;) {
    let best = index;
    for (const child of [2 * index + 1, 2 * index + 2]) {
      const candidate = heap[child];
      const current = heap[best];
      if (candidate !== undefined && current !== undefined && isBetter(candidate, current)) best = child;
    }
    const parent = heap[index];
    const promoted = heap[best];
    if (best === index || parent === undefined || promoted === undefined) return;
    heap[index] = promoted;
    heap[best] = parent;
    index = best;
  }
}
