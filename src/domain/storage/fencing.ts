/**
 * Which hosts may use the replicated storage. Each host has a keeper, which asks the others for their reports once per round. Ceph's own
 * quorum keeps the data safe whatever the keepers decide: they shorten its pauses, and make a host that is cut off fail instead of answering
 * from its cache.
 *
 * - A host that two replicas cannot reach is lost, and is fenced.
 * - If two hosts cannot reach each other, a replica that reaches both excludes one. That host withdraws, and is fenced.
 * - A host that reaches no majority of the replicas stops its client.
 */

export interface Member {
  readonly name: string;
  readonly hasReplica: boolean;
}

export interface KeeperReport {
  /** The hosts that this one has not reached for `lostRounds`. */
  readonly unreached: readonly string[];
  readonly excluded: readonly string[];
  readonly isWithdrawn: boolean;
  /** The address of its client, which differs for each mount; `null` if none runs. */
  readonly client: string | null;
}

/** A host is `alive` if only its kernel answers, as when it is busy or its keeper restarts. That is never a reason to fence it. */
export type Answer = KeeperReport | 'alive' | 'silent';

export interface Peer extends Member {
  /** Consecutive rounds. One of the first two is always 0. */
  readonly silentRounds: number;
  readonly reachedRounds: number;
  readonly unreportedRounds: number;
  /** The latest one, however old. */
  readonly report: KeeperReport | null;
}

export interface Exclusion {
  readonly name: string;
  readonly rounds: number;
  /** The rounds since a cut last involved the host. */
  readonly calmRounds: number;
}

export interface View {
  readonly self: Member;
  readonly peers: readonly Peer[];
  readonly exclusions: readonly Exclusion[];
}

/** Rounds are counted instead of time, so that a keeper that was stalled blames no other host. */
export const lostRounds = 4;
/** After a host returns, the others' reports name it as unreached for up to two rounds. */
const settledRounds = 3;

export const initialView = (self: Member, members: readonly Member[]): View => ({
  self,
  peers: watchedBy(self, members).map((each) => ({ ...each, silentRounds: 0, reachedRounds: 0, unreportedRounds: 0, report: null })),
  exclusions: [],
});

/** Hosts without a replica do not depend on each other. */
export const watchedBy = <T extends Member>(self: Member, members: readonly T[]): readonly T[] =>
  members.filter(({ name, hasReplica }) => name !== self.name && (hasReplica || self.hasReplica));

const currentReport = ({ report, unreportedRounds }: Peer): KeeperReport | null => (unreportedRounds < lostRounds ? report : null);
const misses = (peer: Peer, other: Member): boolean => currentReport(peer)?.unreached.includes(other.name) === true;
const isUnreached = ({ silentRounds }: Peer): boolean => silentRounds >= lostRounds;
const isExcluded = ({ exclusions }: View, { name }: Member): boolean => exclusions.some((each) => each.name === name);

/** Adds the answers of one round. */
export function observe(view: View, answers: Readonly<Record<string, Answer>>): View {
  const peers = view.peers.map((peer): Peer => {
    const answer = answers[peer.name] ?? 'silent';
    return {
      ...peer,
      silentRounds: answer === 'silent' ? peer.silentRounds + 1 : 0,
      reachedRounds: answer === 'silent' ? 0 : peer.reachedRounds + 1,
      ...(typeof answer === 'string' ? { unreportedRounds: peer.unreportedRounds + 1 } : { unreportedRounds: 0, report: answer }),
    };
  });
  const cut = cutsOf({ ...view, peers }).flatMap((pair) => pair.map(({ name }) => name));
  const exclusions = view.exclusions
    .map(({ name, rounds, calmRounds }) => ({ name, rounds: rounds + 1, calmRounds: cut.includes(name) ? 0 : calmRounds + 1 }))
    .filter(({ calmRounds }) => calmRounds < 2 * lostRounds);
  return { ...view, peers, exclusions };
}

/** The pairs of hosts that this replica reaches, and that do not reach each other. */
function cutsOf({ self, peers }: View): readonly (readonly [Peer, Peer])[] {
  const reached = self.hasReplica ? peers.filter(({ reachedRounds }) => reachedRounds >= settledRounds) : [];
  return reached.flatMap((one, position) =>
    reached.slice(position + 1).flatMap((other) => (misses(one, other) || misses(other, one) ? [[one, other] as const] : [])),
  );
}

/** A cut that still pauses the storage, because both of its hosts take part. */
export function openCut(view: View): readonly [Peer, Peer] | undefined {
  return cutsOf(view).find((pair) => !pair.some((peer) => isExcluded(view, peer) || currentReport(peer)?.isWithdrawn === true));
}

/** Excludes one host of the open cut: one without a replica, or else one that does not run Jupyter. */
export function endCut(view: View, servingHost: string | null): View {
  const [one, other] = openCut(view) ?? [];
  if (one === undefined || other === undefined) return view;
  const { name } = !one.hasReplica || (other.hasReplica && other.name === servingHost) ? one : other;
  return { ...view, exclusions: [...view.exclusions, { name, rounds: 0, calmRounds: 0 }] };
}

/** The hosts to fence. An excluded host gets time to withdraw first, so that its programs never read from an evicted client. */
export function hostsToFence({ self, peers, exclusions }: View): readonly Peer[] {
  const isLost = (peer: Peer): boolean =>
    isUnreached(peer) && peers.some((witness) => witness.hasReplica && witness.silentRounds === 0 && misses(witness, peer));
  const isOut = ({ name, report }: Peer): boolean =>
    exclusions.some((each) => each.name === name && (report?.isWithdrawn === true || each.rounds >= lostRounds));
  return self.hasReplica ? peers.filter((peer) => isLost(peer) || isOut(peer)) : [];
}

/** The host that has excluded this one; `null` if none has. */
export const excluderOf = ({ self, peers }: View): string | null =>
  peers.find((peer) => currentReport(peer)?.excluded.includes(self.name) === true)?.name ?? null;

export function isIsolated({ self, peers }: View): boolean {
  const replicas = peers.filter(({ hasReplica }) => hasReplica);
  const own = Number(self.hasReplica);
  return 2 * (own + replicas.filter((peer) => !isUnreached(peer)).length) <= own + replicas.length;
}

/** The clients that have exited between two views. Their sessions would block other hosts until they time out. */
export function exitedClients(before: View, after: View): readonly string[] {
  return before.peers.flatMap(({ report }, position) =>
    report?.client == null || report.client === after.peers[position]?.report?.client ? [] : report.client,
  );
}

export const reportOf = ({ peers, exclusions }: View, isWithdrawn: boolean, client: string | null): KeeperReport => ({
  unreached: peers.filter(isUnreached).map(({ name }) => name),
  excluded: exclusions.map(({ name }) => name),
  isWithdrawn,
  client,
});
