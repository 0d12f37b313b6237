/** Simulated containers, each with sshd, etcd and Jupyter, and the `NodeShell` port through which a daemon reaches them. */
import { RegentError, errorMessageOf } from '../domain/errors.ts';
import { deposedError } from '../domain/fence.ts';
import { isNewerVersion, type RosterVersion, type VersionedRoster } from '../domain/jupyter/kernel-lease.ts';
import type { Work } from '../domain/jupyter/kernels.ts';
import type { LeaseProof } from '../domain/jupyter/lease-proof.ts';
import { servingLeasePollMs, servingLeaseMs, servesUntilMs } from '../domain/jupyter/serving-lease.ts';
import type { HostLogs } from '../domain/etcd/seed-plan.ts';
import type { Snapshot } from '../domain/etcd/snapshots.ts';
import { isOtherTask } from '../domain/mesos/task-id.ts';
import type { Node, NodeEvent, NodeShell } from '../ports/node-shell.ts';
import type { Log, Remains, SimEtcd } from './etcd.ts';
import { defectOf } from './images.ts';
import type { SimKernel } from './kernels.ts';
import type { Network, Place } from './network.ts';
import type { Random } from './random.ts';
import { markerCommands } from './share-marker.ts';
import { SimShare } from './share.ts';
import { clusterOf } from './place-names.ts';
import { quiet, type VirtualClock } from './virtual-clock.ts';

export interface SimContainer {
  readonly taskId: Place;
  readonly agentId: Place;
  readonly address: string;
  readonly hostKey: string;
  readonly image: string;
  alive: boolean;
  frozen: boolean;
  /** What a health check measures for its etcd. */
  cpuWaitMsPerS: number;
  sshdRuns: boolean;
  /** Whether sshd accepts new connections. */
  letsIn: boolean;
  /** Whether it has valid certificates for logins to and from the other containers. */
  trusted: boolean;
  /** When a daemon last checked its certificates during a pause. */
  certifiedMs: number;
  hosts: string;
  /** A `warm` Jupyter is a standby: it is loaded, but does not serve. */
  jupyter: 'down' | 'building' | 'warm' | 'up';
  /** Number of times that a Jupyter began to serve here. It identifies the current process. */
  jupyters: number;
  /** Whether its Jupyter was started manually instead of by a daemon. */
  isStray: boolean;
  /** The latest roster that its Jupyter received. `epoch` is the version of the first one. */
  roster: VersionedRoster | null;
  epoch: RosterVersion | null;
  kernels: readonly SimKernel[];
  /** The labels of the programs in its terminals and SSH logins. */
  programs: readonly string[];
  /** The keys of the jobs' runs that have a process. */
  runs: readonly string[];
  /** Whether its etcd was ever started. */
  isMember: boolean;
  /** Its etcd's revision before the last forced recovery. */
  survivorRevision?: string;
  /** The ids of the etcd clusters that its member is known to have left. */
  leftClusters?: readonly string[];
  /** The forced recovery that is running in it. It continues if its daemon dies. */
  rebuilding?: Promise<string> | undefined;
  /** How often its etcd has been restarted after an exit. */
  etcdRestarts: number;
  /** Runs the watchdog once: renews the serving lease if possible, and stops Jupyter if the lease has expired. */
  lookAtRight: () => void;
  /** Its Jupyter's response to a request for a proof of the serving lease. */
  proveLease: () => LeaseProof | null;
  /** The supervisor's events, oldest first. */
  readonly reports: NodeEvent[];
  readonly watchers: Set<Watcher>;
}

/** A daemon's subscription to a container's events. */
interface Watcher {
  /** Sends the events that the daemon has not received yet. */
  readonly deliver: () => void;
  /** Called when the container dies, which closes its connections. */
  readonly end: () => void;
}

export interface ContainerRules {
  readonly jupyterStarted: (container: SimContainer) => void;
  /** Called before a daemon stops a serving Jupyter that it considers a stray. */
  readonly strayEnded: (container: SimContainer) => void;
  readonly hostsWritten: (container: SimContainer) => void;
  /** Called before a snapshot is added, with the one that was the newest until then. */
  readonly snapshotSaved?: (container: SimContainer, taken: Snapshot, previous: Snapshot | undefined) => void;
  readonly rosterReceived?: (container: SimContainer) => void;
  readonly kernelsSaved?: (container: SimContainer) => void;
}

const kernelsOf = ({ kernels }: SimContainer): readonly Work[] =>
  kernels.map(({ id, busyUntilMs }) => ({ id, notebook: `${id}.ipynb`, busy: busyUntilMs !== null }));

const workOf = (container: SimContainer, listsRuns: boolean): readonly Work[] => [
  ...kernelsOf(container).map((each, k) =>
    container.kernels[k]?.saveFault === 'language' ? { ...each, isUnsavable: true as const } : each,
  ),
  ...(listsRuns ? container.runs : []).map((id) => ({ id, notebook: 'a job', busy: true })),
  ...container.programs.map((id) => ({ id, notebook: id, busy: true, isProgram: true as const })),
];

const brokenJupyter = "ModuleNotFoundError: No module named 'jupyterlab'";

/** As in the SSH adapter, a connection breaks after three missed keepalives. */
const keepAliveMs = 2_000;
const maxMissedKeepAlives = 3;
/** Delay between a container's death and the daemon's detection of the closed connection. */
const deathDetectionMs = 5;
/** Interval at which `startJupyter` restarts a Jupyter that failed to start, as in the SSH adapter. */
const jupyterRestartMs = 1_000;

/** How long an initial member waits for the share, as in etcd/seed.py. */
const seedWaitMs = 12_000;

/** As in etcd's `finish` script. */
const maxEtcdRestarts = 5;

const addressAt = (k: number): string => `10.60.${k >> 8}.${k & 255}`;

interface SimSnapshot extends Snapshot {
  readonly clusterId: string | undefined;
  readonly cluster: string;
  readonly log: Log;
}

export class SimContainers {
  readonly all = new Map<string, SimContainer>();
  /** Probability that an SSH command fails without effect. */
  flaky = 0;
  /** Probability that an SSH command runs but its connection breaks, so that the result is lost. */
  broken = 0;
  /** Probability that a write of the hosts file is truncated. */
  halfTables = 0;
  /** Maximum start time of a container; 0 selects the normal range. */
  slowStartMs = 0;
  /** The time that a forced recovery takes beyond the usual, as with a large database. */
  slowRebuildMs = 0;
  /** Where Jupyter crashes at startup: a task id, or `everywhere`. */
  brokenJupyter: Place | null = null;
  /** Whether followers preload a standby Jupyter. */
  standby: 'warm' | 'cold' = 'warm';
  /** Whether runs count as busy kernels, as in the product. If not, planned removals take less time and lose more runs. */
  listsRuns = false;
  /** What dead etcd members have left on their agents' disks, by task id. */
  readonly deadMembers = new Map<Place, Remains & { readonly agentId: Place }>();
  /** Mounted in every container. */
  readonly share: SimShare;
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #network: Network;
  readonly #etcd: SimEtcd;
  readonly #rules: ContainerRules;
  /** The etcd snapshots in the share, newest first. */
  #snapshots: readonly SimSnapshot[] = [];
  readonly #living = new Map<string, SimContainer>();
  readonly #byAddress = new Map<string, SimContainer>();
  #keys = 0;
  #files = 0;

  constructor(clock: VirtualClock, random: Random, network: Network, etcd: SimEtcd, rules: ContainerRules) {
    this.#clock = clock;
    this.#random = random;
    this.#network = network;
    this.#etcd = etcd;
    this.#rules = rules;
    this.share = new SimShare(clock, network);
  }

  /** File names of the etcd snapshots, newest first. */
  get snapshots(): readonly string[] {
    return this.#snapshots.map(({ file }) => file);
  }

  /** Whether the newest snapshot belongs to the etcd cluster that this member runs in. */
  hasCurrentSnapshot(taskId: Place): boolean {
    const newest = this.#snapshots.find(({ cluster }) => cluster === clusterOf(taskId));
    return newest !== undefined && newest.clusterId === this.#etcd.clusterIdOf(taskId);
  }

  get living(): readonly SimContainer[] {
    return [...this.#living.values()];
  }

  livingOf(cluster: string): readonly SimContainer[] {
    return [...this.#living.values()].filter(({ taskId }) => clusterOf(taskId) === cluster);
  }

  /** The living container at an address. Addresses are reused. */
  at(address: string): SimContainer | undefined {
    return this.#byAddress.get(address);
  }

  run(taskId: string, agentId: string, image = 'node'): SimContainer {
    // Taking the lowest free address reuses a released one immediately, which exposes stale addresses.
    let last = 1;
    while (this.#byAddress.has(addressAt(last))) last += 1;
    const container: SimContainer = {
      taskId,
      agentId,
      address: addressAt(last),
      hostKey: `SHA256:${++this.#keys}`,
      image,
      alive: true,
      frozen: false,
      cpuWaitMsPerS: 0,
      sshdRuns: false,
      letsIn: true,
      trusted: false,
      certifiedMs: 0,
      hosts: '',
      jupyter: 'down',
      jupyters: 0,
      isStray: false,
      roster: null,
      epoch: null,
      kernels: [],
      programs: [],
      runs: [],
      isMember: false,
      etcdRestarts: 0,
      lookAtRight: () => undefined,
      proveLease: () => null,
      reports: [],
      watchers: new Set(),
    };
    this.all.set(taskId, container);
    this.#living.set(taskId, container);
    this.#byAddress.set(container.address, container);
    this.#network.place(taskId, agentId);
    this.#network.drift(taskId, this.#random.int(-20, 20) / 1_000);
    this.#clock.setTimeout(
      () => {
        container.sshdRuns = container.alive && defectOf(image) !== 'sshd';
      },
      this.#random.int(20, 300),
    );
    return container;
  }

  kill(taskId: string): boolean {
    const container = this.all.get(taskId);
    if (container === undefined || !container.alive) return false;
    container.alive = false;
    this.#living.delete(taskId);
    this.#byAddress.delete(container.address);
    container.frozen = false;
    container.sshdRuns = false;
    container.kernels = [];
    container.runs = [];
    container.jupyter = 'down';
    this.#etcd.frozen.delete(taskId);
    this.#network.end(taskId);
    const remains = this.#etcd.remainsOf(taskId);
    if (remains !== undefined) this.deadMembers.set(taskId, { ...remains, agentId: container.agentId });
    this.#etcd.stop(taskId);
    for (const { end } of container.watchers) end();
    return true;
  }

  freeze(taskId: string, isFrozen: boolean): void {
    const container = this.all.get(taskId);
    if (container === undefined || !container.alive) return;
    container.frozen = isFrozen;
    // The watchdog was frozen too, and checks the lease before Jupyter can act again.
    if (!isFrozen) container.lookAtRight();
    if (isFrozen) this.#etcd.frozen.add(taskId);
    else this.#etcd.frozen.delete(taskId);
    this.#etcd.reconsider();
  }

  killJupyter(taskId: string): void {
    const container = this.all.get(taskId);
    if (container === undefined || container.jupyter !== 'up' || container.frozen) return;
    container.jupyter = 'down';
    // A process that is killed by a signal has no exit status to report.
    this.#report(container, { kind: 'died', service: 'jupyter', isRequested: false });
  }

  /** Kills a container's etcd process, and does what its `finish` script does. */
  killEtcd(taskId: string): void {
    const container = this.#living.get(taskId);
    if (container === undefined || container.frozen || !this.#etcd.runs(taskId)) return;
    this.#report(container, { kind: 'died', service: 'etcd', isRequested: false });
    if (this.#etcd.seesQuorum(taskId)) return this.onEtcdDeath(taskId, 'TASK_FAILED, exited with status 70');
    container.etcdRestarts += 1;
    this.#etcd.restart(taskId, container.etcdRestarts > maxEtcdRestarts);
  }

  reportKernels(container: SimContainer): void {
    this.#report(container, { kind: 'kernels', kernels: kernelsOf(container) });
  }

  /** Makes sshd hang: open connections keep working, but new ones are not accepted. */
  closeDoor(taskId: string): void {
    const container = this.all.get(taskId);
    if (container !== undefined) container.letsIn = false;
  }

  /** Corrupts the container's certificates, so that logins to and from it fail. */
  spoilTrust(taskId: string): void {
    const container = this.all.get(taskId);
    if (container !== undefined) container.trusted = false;
  }

  /** Starts Jupyter as a user would, without a daemon's knowledge. */
  startStrayJupyter(taskId: string): void {
    const container = this.all.get(taskId);
    if (container?.alive !== true || container.frozen || container.jupyter === 'up') return;
    container.isStray = true;
    this.#comeUp(container);
  }

  /** The `NodeShell` port of the daemon at `from`. Host keys stay pinned for that daemon's lifetime. */
  shell(from: Place, isActive = (): boolean => true): NodeShell {
    const pinned = new Map<string, string>();
    const clock = this.#network.clockOf(from);
    const pause = (ms: number): Promise<void> => new Promise((resolve) => clock.setTimeout(resolve, ms));
    const keyOf = (node: Node): string => `${node.taskId}@${node.address}`;
    const unreachable = (node: Node): RegentError =>
      new RegentError('REGENT_NODE_UNREACHABLE', `${node.taskId} cannot be reached at ${node.address}`);
    /** Runs `act` after a random delay in the container that currently has the node's address, which may belong to another task. */
    const run = <T>(
      node: Node,
      signal: AbortSignal,
      [minMs, maxMs]: readonly [number, number],
      act: (container: SimContainer) => T | Promise<T>,
    ): Promise<T> => {
      const target = this.#byAddress.get(node.address);
      if (target === undefined) return Promise.reject(unreachable(node));
      return this.#network.call(
        from,
        target.taskId,
        async () => {
          if (target.frozen) await new Promise<never>(() => undefined);
          if (!target.sshdRuns) throw unreachable(node);
          const expected = pinned.get(keyOf(node));
          if (expected === undefined ? isOtherTask(target.taskId, node.taskId) : expected !== target.hostKey)
            throw new RegentError('REGENT_HOST_KEY_CHANGED', `another host answers at ${node.address}`);
          await this.#wait(this.#random.int(minMs, maxMs));
          if (!target.alive) await new Promise<never>(() => undefined);
          if (this.flaky > 0 && this.#random.chance(this.flaky)) throw new RegentError('REGENT_NODE_FAILED', 'it failed as it happens');
          const outcome = act(target);
          if (this.broken > 0 && this.#random.chance(this.broken)) {
            // The command still runs; only its result is lost.
            Promise.resolve(outcome).catch(() => undefined);
            throw new RegentError('REGENT_NODE_UNREACHABLE', 'the connection broke');
          }
          return outcome;
        },
        { timeoutMs: 5_000, code: 'REGENT_NODE_UNREACHABLE', signal },
      );
    };
    return {
      ...markerCommands(
        this.share,
        () => `${++this.#files}`,
        (node, signal, act) => run(node, signal, [3, 30], act),
      ),
      provision: async (node, { expectedFingerprint, keepsJupyter }, signal) => {
        if (expectedFingerprint !== null) pinned.set(keyOf(node), expectedFingerprint);
        for (;;) {
          // The adapter checks the lease after sshd has responded, just before it installs the files.
          if (!isActive()) throw deposedError();
          try {
            // The adapter checks Jupyter's mode first, so a cancelled attempt does not stop one that began to serve meanwhile.
            const wasServing = this.#byAddress.get(node.address)?.jupyter === 'up';
            const hostKeyFingerprint = await run(node, signal, [50, 200], (container) => {
              container.trusted = true;
              if (!keepsJupyter && (wasServing || container.jupyter !== 'up')) this.#endStray(container);
              return container.hostKey;
            });
            pinned.set(keyOf(node), hostKeyFingerprint);
            return { hostKeyFingerprint };
          } catch (error) {
            if (signal.aborted || !(error instanceof RegentError) || error.code !== 'REGENT_NODE_UNREACHABLE') throw error;
            await pause(50);
            if (signal.aborted) throw error;
          }
        }
      },
      renewCertificates: (node, fingerprint, signal) => {
        pinned.set(keyOf(node), fingerprint);
        return run(node, signal, [3, 30], (container) => void (container.certifiedMs = this.#clock.now()));
      },
      readEtcdUsage: (node, signal) =>
        run(node, signal, [20, 100], ({ taskId, agentId }) => {
          if (!this.share.isThere(agentId)) return 'unknown';
          return this.#etcd.used.has(clusterOf(taskId)) && !this.share.unmounted.has(agentId) ? 'used' : 'unused';
        }),
      startEtcd: (node, start, signal) =>
        run(node, signal, [5, 40], async (container) => {
          const isInitial = start.initialClusterState === 'new' && !container.isMember;
          for (let leftMs = seedWaitMs; isInitial && leftMs > 0 && !this.share.isThere(container.agentId); leftMs -= 500)
            await this.#wait(500);
          if (!container.alive) throw unreachable(node);
          const [snapshot = null] = isInitial ? this.#snapshotsSeenBy(container) : [];
          try {
            container.isMember = true;
            this.#etcd.start(container.taskId, container.address, start, snapshot?.log);
            for (const [taskId] of this.#deadMembersBeside(container))
              if (!`,${start.initialCluster}`.includes(`,${taskId}=`)) this.deadMembers.delete(taskId);
          } catch (error) {
            this.#report(container, { kind: 'died', service: 'etcd', isRequested: false });
            // The supervisor accepted the command, so the call succeeds. The daemon sees etcd's exit later, when the container dies.
            this.#clock.setTimeout(() => this.onEtcdDeath(container.taskId, String(error)), 20);
          }
          return isInitial ? { snapshot, skipped: [] } : null;
        }),
      rebuildEtcd: (node, leaves, signal) => run(node, signal, [20, 100], (container) => this.#rebuild(container, from, leaves)),
      probeEtcd: (node, signal) =>
        run(node, signal, [3, 30], ({ taskId, rebuilding }) => {
          if (this.#etcd.unfinished.has(taskId)) return rebuilding === undefined ? 'failed' : 'recovering';
          return this.#etcd.hasData(taskId) ? 'present' : 'absent';
        }),
      readEtcdDisk: (node, signal) => run(node, signal, [20, 100], ({ taskId }) => ({ log: this.#etcd.logOf(taskId) })),
      listDeadMembers: (node, signal) =>
        this.deadMembers.size === 0
          ? Promise.resolve({ logs: [] })
          : run(node, signal, [20, 100], (container) => this.#listDeadMembers(container)),
      saveDeadMember: (node, taskId, signal) =>
        run(node, signal, [300, 1_500], (container) => {
          const remains = new Map(this.#deadMembersBeside(container)).get(taskId);
          if (remains === undefined) throw new RegentError('REGENT_NODE_FAILED', `this host has no log of ${taskId}`);
          const [newest] = this.#snapshotsSeenBy(container);
          if (remains.log.revision > Number(newest?.revision ?? 0))
            this.#saveSnapshot(container, false, remains.log, remains.position.clusterId);
        }),
      listSnapshots: (node, signal) => run(node, signal, [20, 100], (container) => this.#snapshotsSeenBy(container)),
      saveSnapshot: (node, { isUndo }, signal) => run(node, signal, [20, 400], (container) => this.#saveSnapshot(container, isUndo)),
      restoreSnapshot: (node, wanted, signal) =>
        run(node, signal, [100, 900], (container) => {
          const snapshot = this.#snapshotsSeenBy(container).find(({ file }) => file === wanted);
          if (snapshot === undefined) throw new RegentError('REGENT_NODE_FAILED', `there is no snapshot ${wanted}`);
          this.#etcd.restore(container.taskId, snapshot.log.keys);
          this.#saveSnapshot(container, false);
        }),
      writeHosts: (node, table, signal) =>
        run(node, signal, [3, 30], (container) => {
          // The file is a bind mount and is written in place, so an interrupted write leaves it truncated.
          const isTruncated = this.halfTables > 0 && this.#random.chance(this.halfTables);
          container.hosts = isTruncated ? table.slice(0, this.#random.int(0, table.length - 1)) : table;
          if (isTruncated) throw new RegentError('REGENT_NODE_FAILED', 'No space left on device');
          this.#rules.hostsWritten(container);
        }),
      startJupyter: async (node, signal, roster) => {
        for (let askedMs = Number.NEGATIVE_INFINITY; ;) {
          if (!isActive()) throw deposedError();
          const serves = await run(node, signal, [1, 8], (container) => {
            if (container.jupyter === 'down' && clock.now() - askedMs >= jupyterRestartMs) {
              this.#build(container);
              askedMs = clock.now();
            }
            if (container.jupyter === 'warm') this.#serve(container);
            else if (container.jupyter === 'up' && container.isStray) this.#adopt(container);
            if (container.jupyter === 'up' && roster !== undefined) this.#takeRoster(container, roster);
            return container.jupyter === 'up';
          });
          if (serves) return;
          signal.throwIfAborted();
          await pause(10);
        }
      },
      sendRoster: (node, roster, signal) =>
        run(node, signal, [1, 8], (container) => {
          if (container.jupyter === 'down') throw new RegentError('REGENT_NODE_FAILED', 'Jupyter is not running');
          if (container.jupyter === 'up') this.#takeRoster(container, roster);
        }),
      listKernels: (node, signal) => run(node, signal, [20, 100], (container) => workOf(container, this.listsRuns)),
      saveKernels: (node, { mayWait = false }, signal) =>
        run(node, signal, [100, 900], (container) => {
          if (!this.share.isThere(container.agentId)) throw new RegentError('REGENT_NODE_FAILED', 'the shared storage does not answer');
          if (mayWait && workOf(container, this.listsRuns).some(({ busy }) => busy)) return { saved: [], failed: [], isBusy: true };
          this.#rules.kernelsSaved?.(container);
          const failed = container.kernels.flatMap(({ id, saveFault }) => (saveFault === undefined ? [] : { id, reason: saveFault }));
          return { saved: container.kernels.flatMap(({ id, saveFault }) => (saveFault === undefined ? id : [])), failed };
        }),
      checkJupyter: (node, signal) =>
        run(node, signal, [500, 3_000], (container) => {
          if (this.#isJupyterBroken(container)) throw new RegentError('REGENT_NODE_FAILED', brokenJupyter);
        }),
      stopJupyter: (node, signal) => run(node, signal, [1, 30], (container) => this.#endJupyter(container)),
      probeJupyter: (node, signal) =>
        run(node, signal, [3, 30], ({ jupyter }) => (jupyter === 'up' ? 'responsive' : jupyter === 'building' ? 'unresponsive' : 'down')),
      isStandbyReady: (node, signal) =>
        Promise.race([run(node, signal, [1, 8], ({ jupyter }) => jupyter === 'warm'), pause(500).then(() => false)]),
      diagnoseJupyter: (node, signal) =>
        run(node, signal, [3, 30], (container) =>
          this.share.isThere(container.agentId)
            ? { isStorage: false, reason: this.#isJupyterBroken(container) ? brokenJupyter : 'it said nothing' }
            : { isStorage: true, reason: 'the shared storage does not answer' },
        ),
      probeStorage: (node, signal) =>
        run(node, signal, [3, 30], async (container) => {
          try {
            await this.share.probe(container.agentId, () => container.alive);
          } catch (error) {
            throw new RegentError('REGENT_NODE_FAILED', `probing the storage in ${container.taskId} failed: ${errorMessageOf(error)}`);
          }
        }),
      checkHealth: (node, { mayServe }, signal) =>
        run(node, signal, [3, 30], (container) => {
          // The adapter probes Jupyter first and then stops it, so a health check that was cancelled in between stops nothing.
          if (!mayServe && !signal.aborted) this.#endStray(container);
          if (!mayServe && this.standby === 'warm') this.#build(container);
          container.letsIn = true;
          container.trusted = true;
          if (this.#etcd.isLost(container.taskId)) throw new RegentError('REGENT_NODE_FAILED', 'its etcd follows no leader');
          return { cpuWaitMsPerS: container.cpuWaitMsPerS };
        }),
      watch: (node, onEvent) => {
        const container = this.all.get(node.taskId);
        let seen = container?.reports.length ?? 0;
        let stopped = false;
        const deliver = (): void => {
          if (container === undefined || stopped) return;
          this.#network.send(container.taskId, from, () => {
            for (const report of container.reports.slice(seen)) if (!stopped) onEvent(report);
            seen = container.reports.length;
          });
        };
        const disconnect = (why: string): void => {
          stopped = true;
          onEvent({ kind: 'disconnected', why });
        };
        const watcher: Watcher = {
          deliver,
          end: () => {
            clock.setTimeout(() => {
              // The connection resets come from the agent's host, so the daemon sees them only if that host is reachable.
              if (container === undefined || stopped || !this.#network.reaches(container.agentId, from)) return;
              if (container.isMember) onEvent({ kind: 'died', service: 'etcd', isRequested: false });
              disconnect('the command ended');
            }, deathDetectionMs);
          },
        };
        container?.watchers.add(watcher);
        let missedKeepAlives = 0;
        const sendKeepAlive = (): void => {
          if (stopped) return;
          const answers =
            container?.alive === true &&
            !container.frozen &&
            this.#network.reaches(from, container.taskId) &&
            this.#network.reaches(container.taskId, from);
          missedKeepAlives = answers ? 0 : missedKeepAlives + 1;
          if (missedKeepAlives < maxMissedKeepAlives) return void clock.setTimeout(sendKeepAlive, keepAliveMs);
          disconnect('Keepalive timeout');
        };
        clock.setTimeout(sendKeepAlive, keepAliveMs);
        return {
          stop: () => {
            stopped = true;
            container?.watchers.delete(watcher);
          },
        };
      },
      forget: (node) => {
        pinned.delete(keyOf(node));
      },
      close: async () => undefined,
    };
  }

  /** Set by `SimInfrastructure`, which kills the container when its etcd exits unexpectedly. */
  onEtcdDeath: (taskId: string, why: string) => void = () => undefined;

  /** As in force-new-cluster.sh, a concurrent or late call changes nothing while an earlier recovery has its quorum. */
  #rebuild(container: SimContainer, daemon: Place, leaves: string | null): Promise<string> | string {
    const { taskId, survivorRevision, rebuilding, leftClusters = [] } = container;
    if (rebuilding !== undefined) return rebuilding;
    const isLate = leaves !== null && leftClusters.includes(leaves) && !this.#etcd.unfinished.has(taskId);
    if (survivorRevision !== undefined && (isLate || this.#etcd.rightToldBy(taskId) !== undefined)) return survivorRevision;
    this.#etcd.beginRebuild(taskId, daemon);
    const finish = async (): Promise<string> => {
      await this.#wait(this.#random.int(80, 800) + this.slowRebuildMs);
      while (container.frozen) await this.#wait(100);
      container.rebuilding = undefined;
      container.survivorRevision = this.#etcd.rebuild(taskId);
      if (leaves !== null) container.leftClusters = [...leftClusters, leaves];
      return container.survivorRevision;
    };
    container.rebuilding = finish();
    return container.rebuilding;
  }

  #isJupyterBroken({ taskId, image }: SimContainer): boolean {
    return defectOf(image) === 'jupyter' || this.brokenJupyter === 'everywhere' || this.brokenJupyter === taskId;
  }

  /** Loads a standby Jupyter. Loading takes a random time, and does not finish while the share is unavailable. */
  #build(container: SimContainer): void {
    if (container.jupyter !== 'down') return;
    container.jupyter = 'building';
    const built = (): unknown => {
      if (!container.alive || container.jupyter !== 'building') return undefined;
      if (this.#isJupyterBroken(container)) return this.#breakDown(container);
      if (!this.share.isThere(container.agentId)) return this.#clock.setTimeout(built, 500);
      container.jupyter = 'warm';
      return undefined;
    };
    this.#clock.setTimeout(built, this.#random.int(300, 1_500));
  }

  #breakDown(container: SimContainer): void {
    container.jupyter = 'down';
    this.#report(container, { kind: 'died', service: 'jupyter', isRequested: false });
  }

  #serve(container: SimContainer): void {
    if (this.#isJupyterBroken(container) || defectOf(container.image) === 'serving') return this.#breakDown(container);
    this.#comeUp(container);
    this.#adopt(container);
  }

  /** Marks the running Jupyter as the daemon's, even if a user started it. */
  #adopt(container: SimContainer): void {
    container.isStray = false;
    this.#rules.jupyterStarted(container);
  }

  #takeRoster(container: SimContainer, roster: VersionedRoster): void {
    if (container.roster !== null && !isNewerVersion(roster.version, container.roster.version)) return;
    container.roster = roster;
    container.epoch ??= roster.version;
    this.#rules.rosterReceived?.(container);
  }

  #deadMembersBeside({ agentId, taskId }: SimContainer): readonly (readonly [Place, Remains])[] {
    return [...this.deadMembers].filter(([dead, remains]) => remains.agentId === agentId && clusterOf(dead) === clusterOf(taskId));
  }

  /** As in etcd/logs.py. */
  #listDeadMembers(container: SimContainer): HostLogs {
    const dead = this.#deadMembersBeside(container);
    if (dead.length === 0) return { logs: [] };
    const [newest] = this.#snapshotsSeenBy(container);
    const logs = dead.map(([taskId, { position, log }]) => ({
      ...position,
      taskId,
      revision: position.clusterId === newest?.clusterId ? newest.revision : String(log.revision),
    }));
    return { logs, snapshotRevision: newest?.revision ?? '0' };
  }

  #saveSnapshot(
    container: SimContainer,
    isUndo: boolean,
    log = this.#etcd.heldBy(container.taskId),
    clusterId = this.#etcd.clusterIdOf(container.taskId),
  ): readonly SimSnapshot[] {
    const others = this.#snapshotsSeenBy(container);
    const taken = {
      file: `snapshot-${this.#clock.now()}`,
      revision: String(log.revision),
      cluster: clusterOf(container.taskId),
      log,
      clusterId,
      // eslint-disable-next-line no-restricted-globals -- formats the virtual time
      takenAt: new Date(this.#clock.now()).toISOString(),
      bytes: 0,
      isFormer: false,
      isUndo,
    };
    this.#rules.snapshotSaved?.(container, taken, others[0]);
    this.#snapshots = [taken, ...this.#snapshots];
    return [taken, ...others];
  }

  #snapshotsSeenBy({ agentId, taskId }: SimContainer): readonly SimSnapshot[] {
    if (!this.share.isThere(agentId)) throw new RegentError('REGENT_NODE_FAILED', 'the shared storage does not answer');
    const own = this.#snapshots.filter(({ cluster }) => cluster === clusterOf(taskId));
    return own.map((snapshot) => ({ ...snapshot, isFormer: snapshot.clusterId !== this.#etcd.clusterIdOf(taskId) }));
  }

  #endStray(container: SimContainer): void {
    if (container.jupyter === 'up') this.#rules.strayEnded(container);
    if (container.jupyter === 'up' || this.standby === 'cold') this.#endJupyter(container);
  }

  #comeUp(container: SimContainer): void {
    container.jupyter = 'up';
    container.jupyters += 1;
    container.roster = null;
    container.epoch = null;
    this.#watchRight(container);
  }

  /** Starts the watchdog, which stops Jupyter when its serving lease expires by the container's own clock. */
  #watchRight(container: SimContainer): void {
    const { jupyters, taskId } = container;
    const clock = this.#network.clockOf(taskId);
    let untilMs = clock.now() + servingLeaseMs;
    const unconfirmedMs = untilMs;
    container.proveLease = () => {
      const remainingMs = untilMs - clock.now();
      const isConfirmed = container.isMember && untilMs !== unconfirmedMs && remainingMs > 0;
      return isConfirmed && container.jupyter === 'up' && !container.frozen ? { container: taskId, remainingMs } : null;
    };
    container.lookAtRight = () => {
      if (!container.alive || container.frozen || container.jupyter !== 'up' || container.jupyters !== jupyters) return;
      const nowMs = clock.now();
      if (!container.isMember) untilMs = nowMs + servingLeaseMs;
      else if (nowMs < untilMs) untilMs = servesUntilMs(untilMs, nowMs, this.#etcd.rightToldBy(taskId), taskId);
      if (nowMs < untilMs) return;
      container.jupyter = 'down';
      this.#report(container, { kind: 'died', service: 'jupyter', isRequested: false });
    };
    const poll = (): unknown => {
      container.lookAtRight();
      const leftMs = untilMs - clock.now();
      if (container.alive && container.jupyter === 'up' && container.jupyters === jupyters)
        clock.setTimeout(poll, leftMs > 0 ? Math.min(servingLeasePollMs, leftMs) : servingLeasePollMs);
      return quiet;
    };
    clock.setTimeout(poll, servingLeasePollMs);
  }

  #endJupyter(container: SimContainer): void {
    if (container.jupyter === 'down') return;
    container.jupyter = 'down';
    this.#report(container, { kind: 'died', service: 'jupyter', isRequested: true });
  }

  #report(container: SimContainer, event: NodeEvent): void {
    container.reports.push(event);
    for (const { deliver } of container.watchers) deliver();
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimeout(resolve, ms));
  }
}
