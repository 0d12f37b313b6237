/**
 * A minimal fake of Mesos, etcd, the containers and the store, with hooks to inject failures. It checks no invariants: the tests inspect
 * its fields.
 */
import { createActor, fromCallback, fromPromise, type AnyEventObject } from 'xstate';
import { createEvent, type RegentEvent } from '../../../src/domain/events/catalog.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../../src/machines/containers/container.machine.ts';
import { evacuationMachine } from '../../../src/machines/kernels/evacuation.machine.ts';
import { failoverMachine } from '../../../src/machines/failover/failover.machine.ts';
import { jobsMachine } from '../../../src/machines/jobs/jobs.machine.ts';
import { leaderWatchMachine } from '../../../src/machines/etcd/leader-watch.machine.ts';
import { leaseTerms } from '../../../src/domain/daemon-lease.ts';
import { daemonLeaseMachine } from '../../../src/machines/lease/daemon-lease.machine.ts';
import { loadMachine } from '../../../src/machines/monitoring/load.machine.ts';
import { membershipMachine } from '../../../src/machines/etcd/membership.machine.ts';
import { nodeWatchMachine } from '../../../src/machines/containers/node-watch.machine.ts';
import { mesosSessionMachine } from '../../../src/machines/mesos/mesos-session.machine.ts';
import type { Snapshot } from '../../../src/domain/etcd/snapshots.ts';
import type {
  JupyterStopResult,
  JupyterProbeResult,
  StorageProbeResult,
  SubscriptionCommand,
  SubscriptionEvent,
} from '../../../src/domain/mesos/observations.ts';
import type { Ledger } from '../../../src/domain/jobs/ledger.ts';
import type { Kernel } from '../../../src/domain/jupyter/kernels.ts';
import { rosterMachine } from '../../../src/machines/kernels/roster.machine.ts';
import { snapshotsMachine } from '../../../src/machines/etcd/snapshots.machine.ts';
import { markerMachine } from '../../../src/machines/storage/marker.machine.ts';
import type { MarkerReadings } from '../../../src/domain/containers/share-marker.ts';
import { storageMachine } from '../../../src/machines/storage/storage.machine.ts';
import { closing, initialRoute, opening, type JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ListedMember } from '../../../src/domain/etcd/membership.ts';
import { emptyNames, type NameTable } from '../../../src/domain/containers/naming.ts';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import type { MemberStatus } from '../../../src/domain/etcd/leadership.ts';
import type { LaunchIntent, StoredCluster } from '../../../src/ports/cluster-store.ts';
import type { NodeCheckResult } from '../../../src/ports/node-shell.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

interface FakeContainer {
  taskId: string;
  agentId: string;
  address: string;
  alive: boolean;
  etcdRuns: boolean;
  jupyterRuns: boolean;
  hosts: string;
}

export class FakeWorld {
  readonly clock = new VirtualClock();
  readonly containers = new Map<string, FakeContainer>();
  readonly intents = new Map<string, LaunchIntent>();
  readonly decisions: RegentEvent[] = [];
  readonly trace: string[] = [];
  readonly launches: string[] = [];
  members: ListedMember[] = [];
  leader: string | null = null;
  term = 1;
  names: NameTable;
  route: JupyterRoute = initialRoute;
  frameworkId: string | null = null;
  commands = defaultCommands;
  agents = ['agent1', 'agent2', 'agent3'];
  cpusMillis = 4000;
  /** Why an agent's offers are unusable, by agent. */
  obstacles: Record<string, string> = {};
  /** Names of actor slots. Each entry makes one call of that slot fail. */
  readonly failures: string[] = [];
  /** The agents that are due for maintenance. `released` holds those whose inverse offer the daemon has accepted. */
  readonly leaving: string[] = [];
  readonly released: string[] = [];
  /** Task ids of the containers whose health checks fail. */
  readonly silent = new Set<string>();
  readonly size: number;
  generation = 0;
  #nextAddress = 1;
  #nextOffer = 1;
  #nextMember = 1;
  #toSession: ((event: SubscriptionEvent) => void) | null = null;

  constructor(size = 3) {
    this.size = size;
    this.names = emptyNames(size);
  }

  /** Starts a daemon. One that starts after another has stopped finds the stored state of its predecessor. */
  startDaemon() {
    // eslint-disable-next-line typescript/no-this-alias -- the slots below are functions of their own
    const world = this;
    const slot = <O, I>(name: string, effect: (input: I) => O) =>
      fromPromise<O, I>(async ({ input }) => {
        const failure = world.failures.indexOf(name);
        if (failure >= 0) {
          world.failures.splice(failure, 1);
          throw new Error(`${name} fails as asked`);
        }
        world.trace.push(name);
        return effect(input);
      });
    const living = (taskId: string): FakeContainer => {
      const container = world.containers.get(taskId);
      if (container?.alive !== true) throw new Error(`${taskId} does not answer`);
      return container;
    };

    const container = containerMachine.provide({
      actors: {
        recordIntent: slot('recordIntent', ({ intent }) => {
          world.intents.set(intent.taskId, intent);
        }),
        launch: slot('launch', ({ intent }) => world.launch(intent)),
        killTask: slot('killTask', ({ taskId }) => world.kill(taskId)),
        provision: slot('provision', ({ node }) => ({
          hostKeyFingerprint: `SHA256:${living(node.taskId).taskId}`,
        })),
        startEtcd: slot('startEtcd', ({ node, initialCluster, initialClusterState }) => {
          living(node.taskId).etcdRuns = true;
          if (initialClusterState === 'new' && world.members.length === 0) {
            world.members = initialCluster.split(',').map((entry) => {
              const [name = '', url = ''] = entry.split('=');
              return { id: String(world.#nextMember++), name, peerUrls: [url], isLearner: false };
            });
          }
          world.members = world.members.map((member) =>
            member.peerUrls.includes(`https://${node.address}:2380`) ? { ...member, name: node.taskId } : member,
          );
          world.elect();
        }),
        nodeWatch: nodeWatchMachine.provide({
          actors: {
            followReports: fromCallback(() => undefined),
            checkHealth: slot('checkHealth', ({ node, mayServe }): NodeCheckResult => {
              if (world.silent.has(node.taskId)) throw new Error('etcd does not answer');
              if (!mayServe) living(node.taskId).jupyterRuns = false;
              return { cpuWaitMsPerS: null };
            }),
          },
        }),
        cleanUp: slot('cleanUp', ({ taskId }) => {
          world.intents.delete(taskId);
        }),
      },
    });
    const mesosSession = mesosSessionMachine.provide({
      actors: {
        subscription: fromCallback<AnyEventObject, { frameworkId: string | null }, AnyEventObject>(({ sendBack, receive, input }) => {
          const tell = (event: SubscriptionEvent): void => sendBack(event);
          world.#toSession = tell;
          receive((said) => {
            const command = said as SubscriptionCommand;
            if (command.type === 'offers.revive') world.offer();
            if (command.type === 'agents.release') world.released.push(...command.offerIds);
            if (command.type === 'task.kill') world.kill(command.taskId);
            if (command.type === 'tasks.reconcile') {
              const asked = command.tasks;
              const ids =
                asked.length > 0
                  ? asked.map(({ taskId }) => taskId)
                  : [...world.containers.keys()].filter((id) => world.containers.get(id)?.alive);
              for (const taskId of ids) world.report(taskId);
            }
          });
          world.clock.setTimeout(() => tell({ type: 'mesos.subscribed', frameworkId: input.frameworkId ?? 'F-1' }), 1);
          return () => {
            if (world.#toSession === tell) world.#toSession = null;
          };
        }),
      },
    });
    const leaderWatch = leaderWatchMachine.provide({
      actors: {
        callElection: slot('callElection', ({ voter }): void => world.moveLeader(voter.taskId)),
        readStatuses: slot('readStatuses', ({ endpoints }): readonly MemberStatus[] =>
          endpoints.flatMap(({ taskId }): MemberStatus[] => {
            const member = world.members.find(({ name }) => name === taskId);
            if (member === undefined || world.containers.get(taskId)?.etcdRuns !== true) return [];
            const leader = world.members.find(({ name }) => name === world.leader);
            return [
              { taskId, memberId: member.id, leaderId: leader?.id ?? '0', raftTerm: String(world.term), isLearner: member.isLearner },
            ];
          }),
        ),
      },
    });
    const withQuorum = <T>(effect: () => T): T => {
      if (world.leader === null) throw new Error('etcdserver: no leader');
      return effect();
    };
    const membership = membershipMachine.provide({
      actors: {
        surveyMembers: slot('surveyMembers', ({ endpoints }) => ({
          hasQuorum: false,
          chosen: null,
          sightings: endpoints.map(({ taskId }) => ({ taskId, local: 'absent' })),
        })),
        surveyLogs: slot('surveyLogs', ({ endpoints }) => ({
          hosts: endpoints.map(({ taskId }) => ({ readerId: taskId, logs: [] })),
          usage: 'unused',
        })),
        listMembers: slot('listMembers', (): readonly ListedMember[] => withQuorum(() => world.members)),
        addLearner: slot('addLearner', ({ peerUrl }) =>
          withQuorum(() => {
            world.members = [...world.members, { id: String(world.#nextMember++), name: '', peerUrls: [peerUrl], isLearner: true }];
          }),
        ),
        promoteMember: slot('promoteMember', ({ memberId }) =>
          withQuorum(() => {
            world.members = world.members.map((member) => (member.id === memberId ? { ...member, isLearner: false } : member));
          }),
        ),
        removeMember: slot('removeMember', ({ memberId }) =>
          withQuorum(() => {
            world.members = world.members.filter(({ id }) => id !== memberId);
          }),
        ),
      },
    });
    const failover = failoverMachine.provide({
      actors: {
        readRoute: slot('readRoute', (): JupyterRoute => world.route),
        closeRoute: slot('closeRoute', ({ expected }) => (world.route = closing(expected))),
        openRoute: slot(
          'openRoute',
          ({ expected, target }) => (world.route = opening(expected, { container: target.taskId, address: target.address, port: 8888 })),
        ),
        awaitGateways: slot('awaitGateways', (): void => undefined),
        awaitEarlyFence: fromPromise(() => Promise.resolve(false)),
        grantLease: slot('grantLease', (): string | null => null),
        startJupyter: slot('startJupyter', ({ node }): void => {
          living(node.taskId).jupyterRuns = true;
        }),
        probeJupyter: slot('probeJupyter', ({ node }): JupyterProbeResult =>
          world.containers.get(node.taskId)?.jupyterRuns === true ? 'responsive' : 'down',
        ),
        stopJupyter: slot('stopJupyter', ({ node }): JupyterStopResult => {
          living(node.taskId).jupyterRuns = false;
          return 'stopped';
        }),
      },
    });
    const storage = storageMachine.provide({
      actors: { probeStorage: slot('probeStorage', (): StorageProbeResult => 'available') },
    });
    const snapshots = snapshotsMachine.provide({
      actors: { listSnapshots: slot('listSnapshots', () => ({ kept: [] as readonly Snapshot[], ageMs: 0 as number | null })) },
    });
    const actor = createActor(
      clusterMachine.provide({
        actors: {
          container,
          mesosSession,
          leaderWatch,
          membership,
          failover,
          storage,
          marker: markerMachine.provide({
            actors: {
              readMarker: slot('readMarker', ({ clients }): MarkerReadings =>
                Object.fromEntries(clients.map(({ taskId }) => [taskId, 'present'])),
              ),
            },
          }),
          snapshots,
          roster: rosterMachine.provide({ actors: { sendRoster: slot('sendRoster', (): void => undefined) } }),
          jobs: jobsMachine.provide({ actors: { loadLedger: fromPromise(() => new Promise<Ledger>(() => undefined)) } }),
          evacuation: evacuationMachine.provide({ actors: { listKernels: slot('listKernels', (): readonly Kernel[] => []) } }),
          daemonLease: daemonLeaseMachine.provide({
            actors: {
              acquireLease: slot('acquireLease', () => ({ lease: { id: '1', ttlMs: 5_000, askedMs: 0, untilMs: 5_000 }, atMs: 0 })),
              keepAlive: fromCallback(() => undefined),
              watchLock: fromCallback(() => undefined),
            },
            actions: { holdLock: () => undefined, dropLock: () => undefined },
            delays: { renewalOverdue: 1e9, expiry: 1e9 },
          }),
          load: loadMachine.provide({ actors: { watchPressure: fromCallback(() => undefined) } }),
          fenceLostLeader: fromCallback(() => undefined),
          loadCluster: slot('loadCluster', (): StoredCluster => ({
            generation: String(++world.generation),
            frameworkId: world.frameworkId,
            intents: [...world.intents.values()],
            names: world.names,
            route: world.route,
            commands: world.commands,
          })),
          saveFrameworkId: slot('saveFrameworkId', ({ frameworkId }) => {
            world.frameworkId = frameworkId;
          }),
          publishNames: slot(
            'publishNames',
            ({
              names,
              table,
              nodes,
            }): { readonly table: string; readonly written: readonly string[]; readonly publishErrors: readonly string[] } => {
              world.names = names;
              const written = nodes.filter(({ taskId }) => world.containers.get(taskId)?.alive === true).map(({ taskId }) => taskId);
              for (const taskId of written) living(taskId).hosts = table;
              return { table, written, publishErrors: [] };
            },
          ),
          tearDown: slot('tearDown', (): void => undefined),
          transferLeadership: slot('transferLeadership', ({ avoid }): void => {
            const successor = world.members.find(({ name, isLearner }) => !isLearner && name !== world.leader && !avoid.includes(name));
            if (successor !== undefined) world.moveLeader(successor.name);
          }),
          saveCommands: slot('saveCommands', ({ commands }): void => {
            world.commands = commands;
          }),
        },
      }),
      {
        id: 'cluster',
        input: {
          name: 'regent',
          leaseTerms: leaseTerms(0, false),
          size: world.size,
          need: { cpusMillis: 500, memMillis: 512_000 },
          image: 'node',
          onQuorumLoss: 'auto',
        },
        clock: world.clock,
      },
    );
    actor.on('decision', (event) => world.decisions.push(event));
    actor.subscribe({
      error: (error) => world.decisions.push(createEvent('daemon.actor_failed', { actor: 'cluster', reason: String(error) })),
    });
    actor.start();
    return actor;
  }

  offer(): void {
    this.clock.setTimeout(() => {
      const offers = this.agents.map((agentId) => ({
        offerId: `O${this.#nextOffer++}`,
        agentId,
        hostname: agentId,
        cpusMillis: this.cpusMillis,
        memMillis: 4_096_000,
        attributes: {},
        ...(this.leaving.includes(agentId) && { isLeaving: true }),
        ...(agentId in this.obstacles && { obstacle: this.obstacles[agentId] ?? '' }),
      }));
      this.#toSession?.({ type: 'mesos.offers', offers });
    }, 5);
  }

  /** Schedules maintenance of the agent. The inverse offer's id is the agent id. */
  maintain(agentId: string): void {
    this.leaving.push(agentId);
    this.#toSession?.({ type: 'mesos.inverseOffers', offers: [{ offerId: agentId, agentId }] });
  }

  launch(intent: LaunchIntent): void {
    this.launches.push(intent.taskId);
    this.containers.set(intent.taskId, {
      taskId: intent.taskId,
      agentId: intent.agentId,
      address: `10.60.0.${this.#nextAddress++}`,
      alive: true,
      etcdRuns: false,
      jupyterRuns: false,
      hosts: '',
    });
    this.clock.setTimeout(() => this.report(intent.taskId), 200);
  }

  kill(taskId: string): void {
    const container = this.containers.get(taskId);
    if (container === undefined || !container.alive) return this.report(taskId);
    container.alive = false;
    container.etcdRuns = false;
    container.jupyterRuns = false;
    if (this.leader === taskId) this.leader = null;
    this.clock.setTimeout(() => this.elect(), 600);
    this.clock.setTimeout(() => this.report(taskId), 50);
  }

  /** Sends the task's current status, as an update or as the response to a reconciliation. */
  report(taskId: string): void {
    const container = this.containers.get(taskId);
    const phase = container === undefined ? 'unknown' : container.alive ? 'running' : 'ended';
    this.#toSession?.({
      type: 'mesos.update',
      news: { taskId, phase, why: phase, address: container?.address ?? null, containerId: null },
    });
  }

  elect(): void {
    const voters = this.members.filter(({ isLearner }) => !isLearner);
    const live = voters.filter(({ name }) => this.containers.get(name)?.etcdRuns === true);
    if (live.length < Math.floor(voters.length / 2) + 1) {
      this.leader = null;
      return;
    }
    if (this.leader !== null && this.containers.get(this.leader)?.etcdRuns === true) return;
    this.term += 1;
    this.leader = live[0]?.name ?? null;
  }

  moveLeader(taskId: string): void {
    this.term += 1;
    this.leader = taskId;
  }

  /** Advances virtual time by `ms`. */
  async pass(ms: number): Promise<void> {
    let over = false;
    this.clock.setTimeout(() => (over = true), ms);
    await this.until(`${ms} ms have passed`, () => over, ms + 1);
  }

  /** Runs virtual time until `done` holds; fails after `withinMs`. */
  async until(what: string, done: () => boolean, withinMs = 60_000): Promise<void> {
    const end = this.clock.now() + withinMs;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (done()) return;
      if (this.clock.step(end)) continue;
      const latest = this.decisions.slice(-25).map(({ sentence }) => sentence);
      throw new Error(`${what}: not within ${withinMs} virtual ms\n${latest.join('\n')}`);
    }
  }

  get live(): FakeContainer[] {
    return [...this.containers.values()].filter(({ alive }) => alive);
  }

  /**
   * Whether the cluster is healthy: all containers vote and share one hosts table, and only the leader, NAME-0, runs the routed Jupyter.
   */
  isWhole(): boolean {
    const live = this.live;
    const hosting = live.filter(({ jupyterRuns }) => jupyterRuns);
    return (
      live.length === this.size &&
      this.members.length === this.size &&
      this.members.every(({ isLearner, name }) => !isLearner && this.containers.get(name)?.alive === true) &&
      this.leader !== null &&
      this.names[0] === this.leader &&
      new Set(this.names).size === this.size &&
      live.every(({ taskId, hosts }) => this.names.includes(taskId) && hosts !== '' && hosts === live[0]?.hosts) &&
      hosting.length === 1 &&
      hosting[0]?.taskId === this.leader &&
      this.route.container === this.leader
    );
  }
}
