/**
 * The simulated cluster etcd: voters, learners, terms, quorum, and etcd's own error messages (etcd 3.5, server/etcdserver/server.go:
 * mayAddMember, mayPromote, mayRemoveMember).
 *
 * Only a quorum is guaranteed to have the whole log, so recent writes can be lost if that quorum dies. The model stores the state that the
 * entries produce, not the entries.
 */
import { RegentError } from '../domain/errors.ts';
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import type { MemberLog } from '../domain/etcd/member-log.ts';
import { peerUrlOf, quorum, type ListedMember } from '../domain/etcd/membership.ts';
import type { PeerView } from '../domain/etcd/recovery-survey.ts';
import type { ServingLease } from '../domain/jupyter/serving-lease.ts';
import type { EtcdCluster, EtcdEndpoint } from '../ports/etcd-cluster.ts';
import type { EtcdStart } from '../ports/node-shell.ts';
import { clusterOf } from './place-names.ts';
import type { Network, Place } from './network.ts';
import { Random } from './random.ts';
import { quiet, type TimerId, type VirtualClock } from './virtual-clock.ts';

/** How long members must have been connected before etcd accepts a membership change (`HealthInterval`). */
const healthIntervalMs = 5_000;
const statusServedMs = 1;
/** Upper bound on the time from a daemon's probe of the survivors to the end of the forced recovery that follows. */
const probeToRecoveryMs = 2_500;
/** The term before the first election. */
const firstTerm = 1;

/** The state that results from applying all entries up to `index`. */
export interface Log {
  readonly index: number;
  /** The term of the last entry. */
  readonly term: number;
  /** The member ids of the voters. */
  readonly voters: readonly string[];
  /** The etcd revision, which increases with each write of a key. */
  readonly revision: number;
  /** The keys that clients wrote. */
  readonly keys: ReadonlyMap<string, string>;
  /** The serving lease. */
  readonly right: ServingLease;
}

const emptyLog: Log = { index: 0, term: firstTerm, voters: [], revision: 1, keys: new Map(), right: { holder: null, revision: '0' } };

interface Process {
  readonly taskId: Place;
  readonly address: string;
  readonly memberId: string;
  readonly cluster: Cluster;
  /**
   * `--strict-reconfig-check`: rejects membership changes that risk the quorum, such as adding while a voter was connected for under 5 s.
   */
  readonly isStrict: boolean;
  /** Whether it has ever been connected to a leader. */
  hasJoined: boolean;
  /** Whether it has had a leader since its process started. Until then, etcd serves no client. */
  isServing: boolean;
  /** When it connected to the leader; `null` while it is disconnected. */
  connectedSinceMs: number | null;
  /** The part of the log that this member has received. */
  log: Log;
  isCatchingUp: boolean;
  /** The leader as this member knows it, which may be stale; `0` means none. */
  leaderId: string;
  term: number;
  /** Term of the last applied entry. A member's status reports this one, not `term`. */
  appliedTerm: number;
  /** When it will have caught up with the leader's log. A learner cannot be promoted earlier. */
  inSyncAtMs: number;
}

interface Cluster {
  readonly token: string;
  /** The cluster from whose survivor this one was forced. */
  readonly origin?: Cluster;
  /** Name of the Regent cluster that the initial members belong to. */
  readonly owner: string;
  readonly processes: Set<Process>;
  members: ListedMember[];
  /** The log that the initial members start with. */
  readonly seed: Log;
  /** The committed log. */
  log: Log;
  term: number;
  leader: Process | null;
  election: TimerId | null;
  /** End of a pending leadership transfer, during which the leader rejects proposals. */
  handingOverUntilMs: number;
}

/** Describes a forced recovery, in which one survivor becomes a new cluster. */
interface Rebuilding {
  /** Number of the old cluster's voters that are running, including the survivor. `voters` also counts the dead ones. */
  readonly running: number;
  readonly voters: number;
  /** The survivor's revision. */
  readonly revision: string;
  /** The survivor's keys. */
  readonly own: ReadonlyMap<string, string>;
  /** The keys of the most up-to-date member that the daemon can reach. */
  readonly known: ReadonlyMap<string, string>;
  /** Whether the survivor lacks a committed client write. */
  readonly losesWrites: boolean;
  /** The other members of the old cluster that have client writes which the survivor lacks. */
  readonly ahead: readonly Place[];
  /** The members from which a new cluster has already been forced, or is being forced, and the voters that have joined them. */
  readonly rivals: readonly Place[];
}

export interface EtcdRules {
  /** Called when the first member of a new cluster starts, with the cluster's initial keys. */
  readonly bootstrapping: (initialMember: Place, keys: ReadonlyMap<string, string>) => void;
  readonly rebuilding: (survivor: Place, rebuilding: Rebuilding) => void;
  /** Called after a member has replaced its cluster's keys with those of a snapshot. */
  readonly restored: (member: Place, keys: ReadonlyMap<string, string>) => void;
  /** Called before a membership change is applied, so that the checker can verify the quorum. */
  readonly beforeChange: (asked: Place, change: 'add' | 'promote' | 'remove', voters: number, healthy: number) => void;
  /** Called when a member starts with an empty data directory. */
  readonly memberStarted: (memberId: string, taskId: Place) => void;
}

export interface Remains {
  readonly position: MemberLog;
  readonly log: Log;
}

/** The actual state of an etcd cluster, regardless of what any daemon can observe. */
export interface Truth {
  readonly leader: string | null;
  readonly members: readonly ListedMember[];
  readonly term: number;
  readonly keys: ReadonlyMap<string, string>;
}

const isAhead = ({ log }: Process, other: Process): boolean => log.revision > other.log.revision && log.keys !== other.log.keys;

const positionOf = ({ memberId, cluster, log: { term, index, voters } }: Process): MemberLog => ({
  memberId,
  clusterId: cluster.token,
  term,
  index,
  voters,
});

export class SimEtcd {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #network: Network;
  readonly #rules: EtcdRules;
  readonly #running = new Map<string, Process>();
  readonly #clusters = new Map<string, Cluster>();
  /** The etcd clusters of each Regent cluster, newest first. */
  readonly #byOwner = new Map<string, Cluster[]>();
  /** Names of the Regent clusters whose etcd has received a client write. */
  readonly used = new Set<string>();
  /** Frozen processes neither respond nor vote. */
  readonly frozen = new Set<Place>();
  /** While set, a forced recovery stops the member and cannot start it again, as on a full disk. */
  failsToRebuild = false;
  /** The members whose process is stopped, by a recovery or after too many restarts. They keep their data. */
  readonly stopped = new Set<Place>();
  /** The members whose recovery has begun, and has not succeeded yet. */
  readonly unfinished = new Set<Place>();
  /** Maximum extra time that a new learner needs to catch up. Followers lag by up to a fifth of it. */
  lagMs = 0;
  /** Followers whose disks are so slow that they receive an entry only if the quorum needs them. */
  readonly lagging = new Set<Place>();
  /** A separate generator, so that replication lag does not change the world's random sequence. */
  readonly #lags = new Random(11);
  #nextId = 1n;
  #changedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: VirtualClock, random: Random, network: Network, rules: EtcdRules) {
    this.#clock = clock;
    this.#random = random;
    this.#network = network;
    this.#rules = rules;
  }

  /** Starts a container's etcd. Throws etcd's error message if the real one would exit at startup. */
  start(taskId: Place, address: string, start: EtcdStart, seed: Log = emptyLog): void {
    if (this.#running.has(taskId)) return;
    const peers = start.initialCluster.split(',').map((entry) => {
      const [name = '', peerUrl = ''] = entry.split('=');
      return { name, peerUrl };
    });
    if (new Set(peers.map(({ peerUrl }) => peerUrl)).size < peers.length) throw new Error('initial cluster has duplicate url');
    const own = peerUrlOf(address);
    const cluster =
      start.initialClusterState === 'new'
        ? this.#bootstrapped(start.initialCluster, peers, seed)
        : this.#clusterOf(
            peers.map(({ peerUrl }) => peerUrl),
            own,
          );
    const member = cluster.members.find(({ peerUrls }) => peerUrls.includes(own));
    if (member === undefined) throw new Error('error validating peerURLs: member count is unequal');
    this.#rules.memberStarted(member.id, taskId);
    cluster.members = cluster.members.map((listed) => (listed === member ? { ...listed, name: start.name } : listed));
    this.#run({
      taskId,
      address,
      memberId: member.id,
      cluster,
      isStrict: true,
      hasJoined: false,
      isServing: false,
      connectedSinceMs: null,
      log: start.initialClusterState === 'new' ? cluster.seed : emptyLog,
      isCatchingUp: false,
      leaderId: '0',
      term: 0,
      appliedTerm: 0,
      inSyncAtMs: this.#clock.now() + this.#random.int(30, 800 + this.lagMs),
    });
    this.#reconsider(cluster);
  }

  /**
   * Stops a member for a forced recovery, which `rebuild` completes.
   *
   * @param daemon the daemon that requests the recovery
   */
  beginRebuild(taskId: Place, daemon: Place): void {
    const process = this.#running.get(taskId);
    if (process === undefined) throw new Error('etcd does not run');
    if (this.unfinished.has(taskId)) return;
    const { cluster } = process;
    const others = this.#processes(cluster).filter((other) => other !== process);
    const voters = others.filter((other) => this.#isVoter(other) && this.runs(other.taskId));
    // Shortly after a connectivity change, the daemon's probe may have missed a member, so only the survivor's data is required.
    const isStable = this.#clock.now() - this.#changedMs > probeToRecoveryMs;
    // A voter whose etcd has restarted or is down still reports the log on its disk.
    const reachable = others.filter(
      (other) =>
        isStable &&
        this.#isVoter(other) &&
        other.log.voters.includes(other.memberId) &&
        !this.unfinished.has(other.taskId) &&
        !this.frozen.has(other.taskId) &&
        this.#network.reaches(daemon, other.taskId) &&
        this.#network.reaches(other.taskId, daemon),
    );
    this.#rules.rebuilding(taskId, {
      running: voters.length + Number(this.runs(taskId)),
      voters: this.#voters(cluster).length,
      revision: String(process.log.revision),
      own: process.log.keys,
      known: reachable.reduce((most, { log }) => (log.index > most.index ? log : most), process.log).keys,
      losesWrites: process.log.keys !== cluster.log.keys,
      ahead: others.filter((other) => isAhead(other, process)).map((other) => other.taskId),
      rivals: [...this.#running.values()]
        .filter((other) => other.cluster.origin === cluster || (other.cluster === cluster && this.unfinished.has(other.taskId)))
        // A learner that has outlived its voters can never have a leader.
        .filter((other) => this.#isVoter(other))
        .map((other) => other.taskId),
    });
    this.unfinished.add(taskId);
    this.restart(taskId, true);
  }

  /**
   * Starts a new cluster with this member as its only one, keeping its log. The other old members are not notified.
   *
   * @returns the survivor's revision
   */
  rebuild(taskId: Place): string {
    const process = this.#running.get(taskId);
    if (process === undefined || this.failsToRebuild) throw new Error('it does not lead');
    this.stopped.delete(taskId);
    this.unfinished.delete(taskId);
    const { cluster } = process;
    const revision = String(process.log.revision);
    this.#end(process);
    process.log = { ...this.#bumped(process.log), voters: [process.memberId] };
    const forced: Cluster = {
      ...cluster,
      token: `${cluster.token} of ${taskId}`,
      origin: cluster,
      processes: new Set(),
      // Its own log counts, which may lack its removal.
      members: [{ id: process.memberId, name: taskId, peerUrls: [peerUrlOf(process.address)], isLearner: false }],
      log: process.log,
      leader: null,
      election: null,
    };
    this.#clusters.set(forced.token, forced);
    this.#byOwner.set(cluster.owner, [forced, ...(this.#byOwner.get(cluster.owner) ?? [])]);
    this.#run({ ...process, cluster: forced, isStrict: false, connectedSinceMs: null, isCatchingUp: false, leaderId: '0' });
    this.#lead(forced, this.#running.get(taskId) ?? process);
    return revision;
  }

  /** Derives a new cluster's first revision from the clock, as etcd/seed.py does. */
  #bumped(log: Log): Log {
    return { ...log, revision: Math.max(log.revision + 1, Math.floor(this.#clock.now()) * 100) };
  }

  stop(taskId: Place): void {
    const process = this.#running.get(taskId);
    if (process === undefined) return;
    this.#end(process);
    this.#reconsider(process.cluster);
  }

  #run(process: Process): void {
    this.#running.set(process.taskId, process);
    process.cluster.processes.add(process);
  }

  #end(process: Process): void {
    this.#running.delete(process.taskId);
    process.cluster.processes.delete(process);
  }

  runs(taskId: Place): boolean {
    return this.#running.has(taskId) && !this.stopped.has(taskId);
  }

  /** Whether the container has a member's data, even if its process is stopped. */
  hasData(taskId: Place): boolean {
    return this.#running.has(taskId);
  }

  /** What a member leaves on its host's disk if its container dies now. */
  remainsOf(taskId: Place): Remains | undefined {
    const process = this.#running.get(taskId);
    return process && { position: positionOf(process), log: process.log };
  }

  /** The log on a member's disk, even if its process is stopped. */
  logOf(taskId: Place): MemberLog | undefined {
    const process = this.#running.get(taskId);
    return process && positionOf(process);
  }

  /** Whether a majority of some cluster's voters answers this member's container, without counting the member itself. */
  seesQuorum(taskId: Place): boolean {
    const own = this.#running.get(taskId);
    const answers = (other: Process): boolean => own !== undefined && other !== own && this.#isVoter(other) && this.#meets(own, other);
    return (this.#byOwner.get(clusterOf(taskId)) ?? []).some(
      (cluster) => this.#processes(cluster).filter(answers).length >= quorum(this.#voters(cluster).length),
    );
  }

  /** Restarts a member's process with its data or, with `staysDown`, only stops it. */
  restart(taskId: Place, staysDown = false): void {
    const process = this.#running.get(taskId);
    if (process === undefined) return;
    Object.assign(process, { isServing: false, leaderId: '0', connectedSinceMs: null });
    if (staysDown) this.stopped.add(taskId);
    if (process.cluster.leader === process) process.cluster.leader = null;
    this.reconsider();
  }

  /** Whether this member has client writes that no other member has. */
  hasOnlyCopy(taskId: Place): boolean {
    const own = this.#running.get(taskId);
    const others = [...this.#running.values()].filter((other) => other !== own && clusterOf(other.taskId) === clusterOf(taskId));
    return own !== undefined && own.log.keys !== own.cluster.seed.keys && own.hasJoined && others.every((other) => isAhead(own, other));
  }

  /** The watchdog's linearizable read of the serving lease: the holder, `null` for none, or `undefined` without a quorum. */
  rightToldBy(taskId: Place): string | null | undefined {
    const process = this.#running.get(taskId);
    return process !== undefined && this.#isLed(process) ? process.cluster.log.right.holder : undefined;
  }

  /**
   * Performs a client's linearizable read-modify-write of one key through a member.
   *
   * @param next computes the new value from the current one
   * @returns the previous value, `null` if the key was absent, or `undefined` if the request had no effect and gets no response
   */
  step(taskId: Place, key: string, next: (value: string | null) => string | null): string | null | undefined {
    const process = this.#running.get(taskId);
    if (process === undefined || !this.#isLed(process) || this.#clock.now() < process.cluster.handingOverUntilMs) return undefined;
    const { log } = process.cluster;
    const value = log.keys.get(key) ?? null;
    const wanted = next(value);
    if (wanted !== null && wanted !== value) {
      this.used.add(process.cluster.owner);
      this.#append(process.cluster, { revision: log.revision + 1, keys: new Map(log.keys).set(key, wanted) });
    }
    return value;
  }

  /** The log that a snapshot of this member would contain. Throws if its etcd is not running. */
  heldBy(taskId: Place): Log {
    const process = this.#running.get(taskId);
    if (process === undefined || this.stopped.has(taskId)) throw new Error('connection refused');
    return process.log;
  }

  /** The id of the etcd cluster that this member is running in. */
  clusterIdOf(taskId: Place): string | undefined {
    return this.#running.get(taskId)?.cluster.token;
  }

  /** Replaces the cluster's keys through a member. Throws if the write cannot be committed. */
  restore(taskId: Place, keys: ReadonlyMap<string, string>): void {
    const process = this.#running.get(taskId);
    if (process === undefined || !this.#isLed(process) || this.#clock.now() < process.cluster.handingOverUntilMs)
      throw new Error('etcdserver: request timed out');
    this.#append(process.cluster, { revision: process.cluster.log.revision + 1, keys });
    this.#rules.restored(taskId, keys);
  }

  /** Whether the member is connected to a leader with a quorum, which linearizable reads and writes need. */
  #isLed(process: Process): boolean {
    const { leader } = process.cluster;
    return leader !== null && this.#holds(process.cluster, leader) && this.#meets(process, leader);
  }

  /** Whether the member is running but knows no leader. */
  isLost(taskId: Place): boolean {
    return this.#running.get(taskId)?.leaderId === '0';
  }

  /** The actual state of the newest etcd cluster whose leader has a quorum; `null` if there is none. */
  truth(owner: string): Truth | null {
    const cluster = this.#byOwner.get(owner)?.find((candidate) => candidate.leader !== null && this.#holds(candidate, candidate.leader));
    if (cluster === undefined) return null;
    const { leader, members, term, log } = cluster;
    return { leader: leader?.taskId ?? null, members, term, keys: log.keys };
  }

  /** The committed log of the newest cluster, and that cluster's id. */
  committed(owner: string): { readonly clusterId: string; readonly log: Log } | undefined {
    const cluster = this.#byOwner.get(owner)?.[0];
    return cluster && { clusterId: cluster.token, log: cluster.log };
  }

  /** The voters, including dead ones, of the newest cluster that ever had a leader; `null` before the first election. */
  voters(owner: string): readonly string[] | null {
    const cluster = this.#byOwner.get(owner)?.find(({ term }) => term > firstTerm);
    return cluster === undefined ? null : this.#voters(cluster).map(({ name }) => name);
  }

  /**
   * Task ids of the running, unremoved members of the newest cluster that had a leader. Those of an earlier one count only if they are a
   * quorum, because the recovery that replaced it has given up their writes.
   */
  livingMembers(owner: string): readonly string[] {
    const led = (this.#byOwner.get(owner) ?? []).filter(({ term }) => term > firstTerm);
    return led.flatMap((cluster) => {
      const living = this.#processes(cluster).filter(({ memberId }) => cluster.members.some(({ id }) => id === memberId));
      const isReplaced = cluster !== led[0] && living.length < quorum(cluster.members.filter(({ isLearner }) => !isLearner).length);
      return isReplaced ? [] : living.map(({ taskId }) => taskId);
    });
  }

  /** Re-evaluates connectivity and leadership. Call it after any change to the network or to `frozen`. */
  reconsider(): void {
    this.#changedMs = this.#clock.now();
    for (const cluster of this.#clusters.values()) this.#reconsider(cluster);
  }

  #reconsider(cluster: Cluster): void {
    const holds = cluster.leader !== null && this.#holds(cluster, cluster.leader);
    if (!holds) this.#electLater(cluster);
    for (const process of cluster.processes) {
      if (holds && cluster.leader !== null && this.#meets(process, cluster.leader)) this.#follow(process, cluster);
      else this.#doubt(process, cluster);
    }
  }

  /** Simulates a manual `etcdctl member remove`. */
  removeByHand(taskId: string): void {
    const process = this.#running.get(taskId);
    if (process === undefined) return;
    this.#commit(
      process.cluster,
      process.cluster.members.filter(({ id }) => id !== process.memberId),
    );
    this.#end(process);
    this.#reconsider(process.cluster);
  }

  /** Transfers leadership. Throws unless the target is a voter that is connected to the leader. */
  moveLeader(cluster: Cluster, memberId: string): void {
    const target = this.#processes(cluster).find((process) => process.memberId === memberId);
    if (target === undefined || cluster.leader === null || !this.#isVoter(target) || !this.#meets(target, cluster.leader))
      throw new Error('etcdserver: bad leader transferee');
    // The leader first brings the target up to date (Raft dissertation, 3.10).
    target.log = cluster.log;
    this.#lead(cluster, target);
  }

  moveLeaderTo(taskId: string): void {
    const process = this.#running.get(taskId);
    if (process !== undefined && process.cluster.leader !== null) this.moveLeader(process.cluster, process.memberId);
  }

  /**
   * Simulates a leadership transfer that times out: the leader rejects proposals for `forMs`, then continues in the same term (Raft
   * dissertation, 3.10). Returns false if there is no leader.
   */
  moveLeaderInVain(owner: string, forMs: number): boolean {
    const cluster = this.#byOwner.get(owner)?.find((candidate) => candidate.leader !== null && this.#holds(candidate, candidate.leader));
    if (cluster === undefined) return false;
    cluster.handingOverUntilMs = this.#clock.now() + forMs;
    return true;
  }

  /** The `EtcdCluster` port of the daemon at `from`. */
  port(from: Place): EtcdCluster {
    const one = <T>(endpoint: EtcdEndpoint, serve: (process: Process) => T, timeoutMs: number): Promise<T> =>
      this.#network.call(
        from,
        endpoint.taskId,
        () => {
          const process = this.#running.get(endpoint.taskId);
          if (process === undefined || this.stopped.has(endpoint.taskId)) throw new Error('connection refused');
          if (this.frozen.has(endpoint.taskId) || !process.isServing) return new Promise<T>(() => undefined);
          return serve(process);
        },
        { timeoutMs, code: 'REGENT_ETCD_UNREACHABLE' },
      );
    const ask = async <T>(endpoints: readonly EtcdEndpoint[], serve: (process: Process) => T): Promise<T> => {
      let failure: Error | null = null;
      for (const endpoint of endpoints) {
        try {
          return await one(endpoint, serve, 700);
        } catch (error) {
          failure = error as Error;
          if (failure instanceof RegentError && failure.code === 'REGENT_ETCD_NOT_YET') throw failure;
          if (/unhealthy cluster|can only promote|too many learner|not enough started/.test(failure.message))
            throw new RegentError('REGENT_ETCD_NOT_YET', failure.message);
        }
      }
      throw new RegentError('REGENT_ETCD_UNREACHABLE', failure?.message ?? 'no etcd member is known yet');
    };
    const led = (process: Process): Cluster => {
      const { cluster } = process;
      if (!this.#isLed(process)) throw new Error('etcdserver: request timed out');
      if (this.#clock.now() < cluster.handingOverUntilMs)
        throw new Error('etcdserver: request timed out, possibly due to previous leader failure');
      return cluster;
    };
    return {
      statuses: (endpoints, timeoutMs, isEnough) =>
        this.#network.gather(
          from,
          endpoints.map(({ taskId }) => taskId),
          (taskId): MemberStatus | null => {
            const process = this.#running.get(taskId);
            if (process?.isServing !== true || this.frozen.has(taskId) || this.stopped.has(taskId)) return null;
            return {
              taskId,
              memberId: process.memberId,
              leaderId: process.leaderId,
              raftTerm: String(process.appliedTerm),
              isLearner: !this.#isVoter(process),
              raftIndex: String(process.log.index),
              revision: String(process.log.revision),
              clusterId: process.cluster.token,
            };
          },
          timeoutMs - statusServedMs,
          isEnough,
        ),
      // etcd sorts its members by their random ids, so nothing may rely on the oldest being first.
      members: (endpoints) => ask(endpoints, (process) => led(process).members.toReversed()),
      membersKnownTo: (endpoint) => ask([endpoint], (process) => process.cluster.members),
      peerView: async (endpoint) => {
        const viewOf = (taskId: Place): PeerView | null => {
          const process = this.#running.get(taskId);
          if (process === undefined || this.frozen.has(taskId) || this.stopped.has(taskId)) return null;
          return { hasJoined: process.hasJoined, members: process.cluster.members, clusterId: process.cluster.token };
        };
        return (await this.#network.gather(from, [endpoint.taskId], viewOf, 700))[0] ?? null;
      },
      addLearner: (endpoints, peerUrl) => ask(endpoints, (process) => this.#addLearner(process, led(process), peerUrl)),
      promote: (endpoints, memberId) => ask(endpoints, (process) => this.#promote(process.taskId, led(process), memberId)),
      remove: (endpoints, memberId) => ask(endpoints, (process) => this.#remove(process, led(process), memberId)),
      moveLeader: (leader, memberId) =>
        ask([leader], (process) => {
          const cluster = led(process);
          if (cluster.leader !== process) throw new Error('etcdserver: not leader');
          this.moveLeader(cluster, memberId);
        }),
      callElection: (voter, ended) => ask([voter], (process) => this.#campaign(process, ended.raftTerm)),
      readLease: (endpoints) => ask(endpoints, (process) => led(process).log.right),
      grantLease: (endpoints, holder, revision) =>
        ask(endpoints, (process) => {
          const cluster = led(process);
          const { log } = cluster;
          if (log.right.revision !== revision)
            throw new RegentError('REGENT_ETCD_NOT_YET', 'the serving lease was granted to another container meanwhile');
          const next = log.revision + 1;
          this.#append(cluster, { revision: next, right: { holder, revision: String(next) } });
          return String(next);
        }),
      // No key is written: the check passes exactly if every member is connected to a leader with a quorum.
      putThroughOneGetThroughAll: async (endpoints) => {
        await Promise.all(endpoints.map((endpoint) => ask([endpoint], (process) => void led(process))));
      },
      forget: () => undefined,
      close: async () => undefined,
    };
  }

  #addLearner(asked: Process, cluster: Cluster, peerUrl: string): void {
    const voters = this.#voters(cluster);
    if (asked.isStrict && this.#longConnected(asked).length < voters.length) throw new Error('etcdserver: unhealthy cluster');
    if (cluster.members.some(({ peerUrls }) => peerUrls.includes(peerUrl))) throw new Error('etcdserver: Peer URLs already exists');
    if (cluster.members.some(({ isLearner }) => isLearner)) throw new Error('etcdserver: too many learner members in cluster');
    this.#rules.beforeChange(asked.taskId, 'add', voters.length, this.#connected(cluster).length);
    this.#commit(cluster, [...cluster.members, { id: String(this.#nextId++), name: '', peerUrls: [peerUrl], isLearner: true }]);
  }

  #promote(asked: Place, cluster: Cluster, memberId: string): void {
    const member = cluster.members.find(({ id }) => id === memberId);
    if (member === undefined) throw new Error('etcdserver: member not found');
    if (!member.isLearner) throw new Error('etcdserver: can only promote a learner member');
    const process = this.#processes(cluster).find((candidate) => candidate.memberId === memberId);
    if (process === undefined || process.connectedSinceMs === null || this.#clock.now() < process.inSyncAtMs) {
      throw new Error('etcdserver: can only promote a learner member which is in sync with leader');
    }
    this.#rules.beforeChange(asked, 'promote', this.#voters(cluster).length + 1, this.#connected(cluster).length + 1);
    this.#commit(
      cluster,
      cluster.members.map((listed) => (listed === member ? { ...listed, isLearner: false } : listed)),
    );
  }

  #remove(asked: Process, cluster: Cluster, memberId: string): void {
    const member = cluster.members.find(({ id }) => id === memberId);
    if (member === undefined) throw new Error('etcdserver: member not found');
    const voters = this.#voters(cluster);
    const process = this.#processes(cluster).find((candidate) => candidate.memberId === memberId);
    if (!member.isLearner) {
      const connected = this.#connected(cluster);
      const isActive = process !== undefined && connected.includes(process);
      const active = connected.length - (isActive ? 1 : 0);
      const started = voters.filter((voter) => voter !== member && voter.name !== '').length;
      if (asked.isStrict && started < quorum(voters.length - 1))
        throw new Error('etcdserver: re-configuration failed due to not enough started members');
      // An inactive member is safe to remove, because it is not part of the active quorum.
      if (asked.isStrict && isActive && active < quorum(voters.length - 1)) throw new Error('etcdserver: unhealthy cluster');
      this.#rules.beforeChange(asked.taskId, 'remove', voters.length - 1, active);
    }
    this.#commit(
      cluster,
      cluster.members.filter((listed) => listed !== member),
    );
    // A connected member exits now. A partitioned one exits when it reconnects (see `#follow`).
    if (process !== undefined && process.connectedSinceMs !== null) this.#end(process);
    this.#reconsider(cluster);
  }

  #bootstrapped(token: string, peers: readonly { name: string; peerUrl: string }[], seed: Log): Cluster {
    const existing = this.#clusters.get(token);
    if (existing !== undefined) return existing;
    const members = peers.map(({ name, peerUrl }): ListedMember => ({
      id: String(this.#nextId++),
      name,
      peerUrls: [peerUrl],
      isLearner: false,
    }));
    const owner = clusterOf(peers[0]?.name ?? '');
    const log = { ...(seed === emptyLog ? seed : this.#bumped(seed)), index: 0, term: firstTerm, voters: members.map(({ id }) => id) };
    const cluster: Cluster = {
      token,
      owner,
      processes: new Set(),
      members,
      seed: log,
      log,
      term: firstTerm,
      leader: null,
      election: null,
      handingOverUntilMs: 0,
    };
    this.#rules.bootstrapping(peers[0]?.name ?? '', log.keys);
    this.#clusters.set(token, cluster);
    this.#byOwner.set(owner, [cluster, ...(this.#byOwner.get(owner) ?? [])]);
    return cluster;
  }

  #clusterOf(peerUrls: readonly string[], own: string): Cluster {
    const others = peerUrls.filter((url) => url !== own);
    const met = [...this.#running.values()].find(({ address }) => others.includes(peerUrlOf(address)));
    if (met === undefined) throw new Error('could not retrieve cluster information from the given URLs');
    return met.cluster;
  }

  #commit(cluster: Cluster, members: ListedMember[]): void {
    cluster.members = members;
    this.#append(cluster, { voters: this.#voters(cluster).map(({ id }) => id) });
  }

  /** Commits an entry. The leader and enough followers for a quorum receive it at once, the others later. */
  #append(cluster: Cluster, change: Partial<Log>): void {
    cluster.log = { ...cluster.log, ...change, index: cluster.log.index + 1, term: cluster.term };
    const { leader } = cluster;
    const followers = this.#connected(cluster).filter((process) => process !== leader);
    const first = this.#lags.int(0, followers.length);
    const inOrder = [...(leader === null ? [] : [leader]), ...followers.slice(first), ...followers.slice(0, first)];
    inOrder.sort((a, b) => Number(this.#isLagging(a)) - Number(this.#isLagging(b)));
    for (const process of inOrder.slice(0, quorum(this.#voters(cluster).length))) process.log = cluster.log;
    for (const process of this.#processes(cluster)) this.#catchUpLater(process);
  }

  #isLagging(process: Process): boolean {
    return this.lagging.has(process.taskId) && process.cluster.leader !== process;
  }

  #catchUpLater(process: Process): void {
    const { cluster } = process;
    if (process.isCatchingUp || process.log === cluster.log) return;
    process.isCatchingUp = true;
    // A learner receives the log no earlier than `inSyncAtMs`.
    const missingMs = this.#isVoter(process) ? 0 : Math.max(0, process.inSyncAtMs - this.#clock.now());
    this.#clock.setTimeout(
      () => {
        process.isCatchingUp = false;
        const { leader } = cluster;
        const isReached = leader !== null && this.#running.get(process.taskId) === process && this.#meets(process, leader);
        if (isReached && !this.#isLagging(process)) process.log = cluster.log;
        return quiet;
      },
      missingMs + this.#lags.int(1, 60 + this.lagMs / 5),
    );
  }

  #processes(cluster: Cluster): readonly Process[] {
    return [...cluster.processes];
  }

  #voters(cluster: Cluster): readonly ListedMember[] {
    return cluster.members.filter(({ isLearner }) => !isLearner);
  }

  #isVoter(process: Process): boolean {
    return this.#voters(process.cluster).some(({ id }) => id === process.memberId);
  }

  #meets(a: Process, b: Process): boolean {
    if (this.stopped.has(a.taskId) || this.stopped.has(b.taskId)) return false;
    if (a === b) return !this.frozen.has(a.taskId);
    return (
      !this.frozen.has(a.taskId) &&
      !this.frozen.has(b.taskId) &&
      this.#network.reaches(a.taskId, b.taskId) &&
      this.#network.reaches(b.taskId, a.taskId)
    );
  }

  #connected(cluster: Cluster): readonly Process[] {
    const { leader } = cluster;
    return leader === null ? [] : this.#processes(cluster).filter((process) => this.#isVoter(process) && this.#meets(process, leader));
  }

  /** The voters that have been connected for `healthIntervalMs`. The asked member counts however recently it connected. */
  #longConnected(asked: Process): readonly Process[] {
    const since = this.#clock.now() - healthIntervalMs;
    return this.#connected(asked.cluster).filter(
      (process) => process === asked || (process.connectedSinceMs !== null && process.connectedSinceMs <= since),
    );
  }

  /**
   * Whether a process can lead: it is a running voter that is connected to a quorum.
   *
   * @param upTo in an election, the candidate's log index; members with a longer log do not vote for it (Raft, 5.4.1)
   */
  #holds(cluster: Cluster, process: Process, upTo = Number.POSITIVE_INFINITY): boolean {
    if (this.#running.get(process.taskId) !== process || !this.#isVoter(process)) return false;
    const supporters = this.#processes(cluster).filter(
      (other) => this.#isVoter(other) && other.log.index <= upTo && this.#meets(other, process),
    );
    return supporters.length >= quorum(this.#voters(cluster).length);
  }

  #electLater(cluster: Cluster): void {
    if (cluster.election !== null) return;
    cluster.election = this.#clock.setTimeout(
      () => {
        cluster.election = null;
        if (cluster.leader !== null && this.#holds(cluster, cluster.leader)) return;
        cluster.leader = null;
        const candidates = this.#processes(cluster).filter((process) => this.#holds(cluster, process, process.log.index));
        if (candidates.length > 0) this.#lead(cluster, this.#random.pick(candidates));
        this.#reconsider(cluster);
      },
      this.#random.int(500, 1_100),
    );
  }

  /**
   * Handles `MsgTimeoutNow`: the member starts an election at once, even if its leader is alive. A message from another term is ignored.
   */
  #campaign(process: Process, term: string): void {
    const { cluster, log } = process;
    if (String(process.term) === term && cluster.leader !== process && this.#holds(cluster, process, log.index))
      this.#lead(cluster, process);
  }

  #lead(cluster: Cluster, process: Process): void {
    cluster.term += this.#random.int(1, 2);
    cluster.leader = process;
    // Entries that the new leader lacks are lost, because its followers truncate their logs.
    cluster.log = process.log;
    this.#reconsider(cluster);
  }

  #follow(process: Process, cluster: Cluster): void {
    process.hasJoined = true;
    process.isServing = true;
    process.connectedSinceMs ??= this.#clock.now();
    this.#catchUpLater(process);
    const { term } = cluster;
    const learnLeader = (): void => {
      if (
        cluster.term !== term ||
        cluster.leader === null ||
        this.#running.get(process.taskId) !== process ||
        !this.#meets(process, cluster.leader)
      )
        return;
      process.term = term;
      process.leaderId = cluster.leader.memberId;
      const apply = (): void => {
        if (process.term === term) process.appliedTerm = term;
      };
      this.#clock.setTimeout(apply, this.#lags.int(1, 10 + this.lagMs / 5));
    };
    if (cluster.leader === process) learnLeader();
    else if (process.term !== term || process.leaderId === '0')
      this.#clock.setTimeout(learnLeader, this.#random.int(1, 60 + this.lagMs / 5));
    // A member that was removed while disconnected learns of the removal now, and exits.
    if (!cluster.members.some(({ id }) => id === process.memberId)) this.#end(process);
  }

  /** After an election timeout, a disconnected follower forgets its leader, and a leader without a quorum steps down. */
  #doubt(process: Process, cluster: Cluster): void {
    if (process.connectedSinceMs === null && process.leaderId === '0') return;
    process.connectedSinceMs = null;
    const knownLeaderId = process.leaderId;
    this.#clock.setTimeout(
      () => {
        const { leader } = cluster;
        if (
          process.leaderId !== knownLeaderId ||
          (leader !== null && leader.memberId === knownLeaderId && this.#holds(cluster, leader) && this.#meets(process, leader))
        )
          return;
        process.leaderId = '0';
      },
      this.#random.int(500, 1_000),
    );
  }
}
