/**
 * Which hosts may use the replicated storage. Each host has a keeper, which asks the others for their reports once per round. Ceph's own
 * quorum keeps the data safe whatever the keepers decide: they shorten its pauses, and make a host that is cut off fail instead of
 * answering from its cache.
 *
 * - A host that two replicas cannot reach is lost, and is fenced.
 * - If two hosts cannot reach each other, a replica that reaches both excludes one. That host withdraws, and is fenced.
 * - A host that reaches no majority of the replicas stops its client.
 */

export interface Member {
  readonly name: string;
  readonly hasReplica: boolean;
}

/** `name` must leave the storage while it cannot reach `peer`. */
export interface Exclusion {
  readonly name: string;
  readonly peer: string;
}

/** During an upgrade, a keeper reads the reports of another release. */
export interface KeeperReport {
  /** The hosts that this one has not reached for `lostRounds`. */
  readonly unreached: readonly string[];
  readonly exclusions: readonly Exclusion[];
  readonly isWithdrawn: boolean;
  /** The address of its client, which differs for each mount; `null` if none runs, and `unknown` if it has not responded to this keeper. */
  readonly client: string | null;
}

/** A host is `alive` if only its kernel answers, as when it is busy or its keeper restarts. That is never a reason to fence it. */
export type Answer = KeeperReport | 'alive' | 'silent';

export interface Peer extends Member {
  /** Consecutive rounds, like all counts here. */
  readonly silentRounds: number;
  readonly unreportedRounds: number;
  /** By host, the rounds in which this peer has reported it as unreached, although it answered here. */
  readonly cutRounds: Readonly<Record<string, number>>;
  /** The latest one, however old. */
  readonly report: KeeperReport | null;
  /** The address that it has last reported for its client. */
  readonly client: string | null;
}

interface OwnExclusion extends Exclusion {
  /** The rounds in which the cut has been reported, and in which it has not. One of them is 0. */
  readonly cutRounds: number;
  readonly healedRounds: number;
}

export interface View {
  readonly self: Member;
  readonly peers: readonly Peer[];
  readonly exclusions: readonly OwnExclusion[];
}

/** Rounds are counted instead of time, so that a keeper that was stalled blames no other host. */
export const lostRounds = 4;
/** After a host returns, or a keeper resumes, reports can name a reachable host as unreached for two rounds. */
const confirmedRounds = 3;
export const unknownClient = 'unknown';

export const initialView = (self: Member, members: readonly Member[]): View => ({
  self,
  peers: watchedBy(self, members).map(({ name, hasReplica }) => ({
    name,
    hasReplica,
    silentRounds: 0,
    unreportedRounds: 0,
    cutRounds: {},
    report: null,
    client: null,
  })),
  exclusions: [],
});

/** Hosts without a replica do not depend on each other. */
export const watchedBy = <T extends Member>(self: Member, members: readonly T[]): readonly T[] =>
  members.filter(({ name, hasReplica }) => name !== self.name && (hasReplica || self.hasReplica));

const freshReport = ({ report, unreportedRounds }: Peer): KeeperReport | null => (unreportedRounds === 0 ? report : null);
const isUnreached = ({ silentRounds }: Peer): boolean => silentRounds >= lostRounds;
const isWithdrawn = (peer: Peer): boolean => freshReport(peer)?.isWithdrawn === true;
const hasExcluded = ({ exclusions }: View, name: string): boolean => exclusions.some((each) => each.name === name);

const cutRoundsOf = (peers: readonly Peer[], one: string, other: string): number =>
  Math.max(...peers.map(({ name, cutRounds }) => (name === one ? cutRounds[other] : name === other ? cutRounds[one] : 0) ?? 0));

/** Adds the answers of one round. */
export function observe(view: View, answers: Readonly<Record<string, Answer>>): View {
  const isReached = (name: string): boolean => (answers[name] ?? 'silent') !== 'silent';
  const peers = view.peers.map((peer): Peer => {
    const report = answers[peer.name] ?? 'silent';
    const silentRounds = report === 'silent' ? peer.silentRounds + 1 : 0;
    if (typeof report === 'string') return { ...peer, silentRounds, unreportedRounds: peer.unreportedRounds + 1, cutRounds: {} };
    const cutRounds = Object.fromEntries(report.unreached.filter(isReached).map((name) => [name, (peer.cutRounds[name] ?? 0) + 1]));
    const client = report.client === unknownClient ? peer.client : report.client;
    return { ...peer, silentRounds, unreportedRounds: 0, cutRounds, report, client };
  });
  const exclusions = view.exclusions
    .map((each) =>
      cutRoundsOf(peers, each.name, each.peer) > 0
        ? { ...each, cutRounds: each.cutRounds + 1, healedRounds: 0 }
        : { ...each, cutRounds: 0, healedRounds: each.healedRounds + 1 },
    )
    .filter(({ healedRounds }) => healedRounds < 2 * lostRounds);
  return { ...view, peers, exclusions };
}

/** Two hosts that this replica reaches, that do not reach each other, and of which it has excluded neither. */
export function openCut(view: View): readonly [Peer, Peer] | undefined {
  const peers = view.self.hasReplica ? view.peers.filter(({ name }) => !hasExcluded(view, name)) : [];
  return peers
    .flatMap((one, position) => peers.slice(position + 1).map((other) => [one, other] as const))
    .find(([one, other]) => cutRoundsOf(peers, one.name, other.name) >= confirmedRounds);
}

/**
 * The host of a cut that leaves wherever Jupyter runs. A replica is never given up for a host without one. A withdrawn host was chosen by
 * an earlier keeper.
 */
export const obviousLeaver = (cut: readonly Peer[]): Peer | undefined => cut.find(({ hasReplica }) => !hasReplica) ?? cut.find(isWithdrawn);

/** Excludes one host of the open cut: the obvious one, or else one that does not run Jupyter. */
export function endCut(view: View, servingHost: string | null): View {
  const [one, other] = openCut(view) ?? [];
  if (one === undefined || other === undefined) return view;
  const leaver = obviousLeaver([one, other]) ?? (other.name === servingHost ? one : other);
  const peer = (leaver === one ? other : one).name;
  return { ...view, exclusions: [...view.exclusions, { name: leaver.name, peer, cutRounds: 0, healedRounds: 0 }] };
}

/**
 * The hosts to fence. Each gets time to stop its client first, so that its programs never read from an evicted one: a lost host one round
 * more than it needs to notice its isolation, and an excluded host `lostRounds`.
 */
export function hostsToFence({ self, peers, exclusions }: View): readonly Peer[] {
  const isLost = ({ name, silentRounds }: Peer): boolean =>
    silentRounds > lostRounds && peers.some((witness) => witness.hasReplica && freshReport(witness)?.unreached.includes(name) === true);
  const isOut = (peer: Peer): boolean =>
    exclusions.some(({ name, cutRounds }) => name === peer.name && (isWithdrawn(peer) || cutRounds >= lostRounds));
  return self.hasReplica ? peers.filter((peer) => isLost(peer) || isOut(peer)) : [];
}

/** Whether a fenced host is still away. Once it is back, its next loss needs another fence. */
export const isAway = (view: View, name: string): boolean =>
  hasExcluded(view, name) || view.peers.some((peer) => peer.name === name && isUnreached(peer));

const exclusionsBy = ({ self }: View, replicas: readonly Peer[]): readonly Exclusion[] =>
  replicas.flatMap(({ report }) => report?.exclusions.filter(({ name }) => name === self.name) ?? []);

/** Whether this host is excluded for a cut that it sees itself. An old report counts, so that the exclusion outlasts its keeper. */
export function mustWithdraw(view: View): boolean {
  const reached = view.peers.filter((peer) => !isUnreached(peer));
  return exclusionsBy(view, reached).some(({ peer }) => !reached.some(({ name }) => name === peer));
}

/** After a cut has healed, the host waits for the end of its exclusion, so that a flapping link does not keep pausing the storage. */
export function mayReturn(view: View): boolean {
  const reporting = view.peers.filter(({ unreportedRounds }) => unreportedRounds < lostRounds);
  return !mustWithdraw(view) && exclusionsBy(view, reporting).length === 0;
}

export function isIsolated({ self, peers }: View): boolean {
  const replicas = peers.filter(({ hasReplica }) => hasReplica);
  const own = Number(self.hasReplica);
  return 2 * (own + replicas.filter((peer) => !isUnreached(peer)).length) <= own + replicas.length;
}

/** The clients that have exited between two views. Their sessions would block other hosts until they time out. */
export const exitedClients = (before: View, after: View): readonly string[] =>
  before.peers.flatMap(({ client }, position) => (client === null || client === after.peers[position]?.client ? [] : client));

export const reportOf = ({ peers, exclusions }: View, own: Pick<KeeperReport, 'isWithdrawn' | 'client'>): KeeperReport => ({
  unreached: peers.filter(isUnreached).map(({ name }) => name),
  exclusions: exclusions.map(({ name, peer }) => ({ name, peer })),
  ...own,
});
