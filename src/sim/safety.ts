/** The safety invariants, checked at each effect or after every event. */
import { type RegentEvent } from '../domain/events/catalog.ts';
import { parseHostsTable } from '../domain/containers/hosts-table.ts';
import { quorum } from '../domain/etcd/membership.ts';
import type { QuorumLoss } from '../domain/etcd/quorum-advice.ts';
import { nameAt } from '../domain/containers/naming.ts';
import type { SimContainer } from './containers.ts';
import type { ClusterRules } from './infrastructure.ts';
import type { SimTask } from './mesos.ts';
import type { Place } from './network.ts';
import { secondCanary } from './rollouts.ts';
import type { SimWorld } from './world.ts';

/** Grace period in which a status update and a daemon's action can cross: the longest delay of one message plus one write. */
const raceWindowMs = 1_000;
/** How long a fault can go undetected: the daemon's interval for polling etcd's members, plus the duration of a poll. */
const detectionDelayMs = 3_000;
/** How old the survey behind the advice can be. */
const adviceAgeMs = 20_000;

export class SafetyChecker {
  readonly #world: SimWorld;
  readonly #broken: (sentence: string) => void;
  /** Number of membership changes in progress, by daemon. */
  readonly #changing = new Map<Place, number>();
  /** The task that each slot launched last, which the next launch replaces. */
  readonly #launched = new Map<string, string>();
  /** The task id of every etcd member that was ever started, by member id. */
  readonly #members = new Map<string, string>();
  /** The forced recoveries so far, each as its survivor and revision. */
  readonly #wentBack = new Set<string>();
  /** The members that the latest recovery has named as possibly ahead of its source. */
  #announced: readonly string[] = [];
  #lastEpoch = 0;
  /** The container in which a daemon last started Jupyter. */
  #startedLast = '';
  /** Tasks that a daemon has tried to kill. */
  readonly #doomed = new Set<string>();
  /** Tasks whose intent the daemon has deleted. */
  readonly #givenUp = new Set<string>();
  /** Abandoned tasks that may still run. Their replacements do not wait for them. */
  readonly #strays = new Set<string>();

  constructor(world: SimWorld, broken: (sentence: string) => void) {
    this.#world = world;
    this.#broken = broken;
  }

  /** The callbacks through which containers, etcd and Mesos report this cluster's effects to the checker. */
  rules(): Omit<ClusterRules, 'etcdDied' | 'restored'> {
    return {
      bootstrapping: (initialMember) => this.#bootstrapped(initialMember),
      rebuilding: (survivor, { running, voters, revision, ahead }) => {
        const { intents, survivors } = this.#world.store;
        if (survivors.at(-1)?.taskId !== survivor)
          this.#broken(`a new cluster is forced from ${survivor}, which is not the stored survivor`);
        // A container without an intent has already been given up.
        for (const taskId of ahead.filter((member) => intents.has(member) && !this.#announced.includes(member)))
          this.#broken(`a new cluster is forced from ${survivor} without a warning that ${taskId} has later writes`);
        if (running >= quorum(voters))
          this.#broken(`a new cluster is forced from ${survivor} while ${running} of ${voters} voters are running`);
        this.#wentBack.add(recoveryKey(survivor, revision));
      },
      beforeChange: (_, change, voters, healthy) => {
        if (healthy < quorum(voters)) this.#broken(`member ${change} breaks the quorum: ${healthy} of ${voters} voters are healthy`);
      },
      memberStarted: (memberId, taskId) => this.#memberStarted(memberId, taskId),
      jupyterStarted: (container) => this.#jupyter(container),
      strayEnded: ({ taskId }) => this.#stray(taskId),
      hostsWritten: (container) => this.#hosts(container),
      // After the loss of all members, etcd starts from the newest snapshot, so that one must have the latest data.
      snapshotSaved: ({ taskId }, { revision }, previous) => {
        if (previous !== undefined && Number(revision) < Number(previous.revision))
          this.#broken(`a snapshot of ${taskId} at revision ${revision} supersedes one at revision ${previous.revision}`);
      },
      launching: (taskId, tasks) => this.#launch(taskId, tasks),
    };
  }

  /** Checks a daemon's event: a reported recovery must name the actual survivor and revision, and no bug may restart the daemon. */
  said(place: Place, { code, fields, sentence }: RegentEvent): void {
    if (code === 'daemon.actor_failed') this.#broken(`${place} exits: ${sentence}`);
    if (code === 'quorum.discarding_members') this.#announced = fields.members;
    if (code !== 'quorum.forced' && code !== 'quorum.recovered') return;
    const { taskId: survivor, revision } = fields;
    if (this.#wentBack.has(recoveryKey(survivor, revision))) return;
    this.#broken(`${place} reports a recovery at revision ${revision}, which is not the revision of ${survivor}`);
  }

  /** Checks that the advice names every member that it gives up although that member has the only copy of a write. */
  advised({ survivor, possiblyAhead = [] }: QuorumLoss): void {
    const { clock, containers, etcd, lastFaultMs, name, store } = this.#world;
    if (this.#world.leader !== null || clock.now() - lastFaultMs <= adviceAgeMs) return;
    for (const { taskId } of containers.livingOf(name))
      if (taskId !== survivor && store.intents.has(taskId) && etcd.hasOnlyCopy(taskId) && !possiblyAhead.includes(taskId))
        this.#broken(`the advice gives up ${taskId} without a warning that it has later writes than ${survivor ?? 'the snapshot'}`);
  }

  /** Whether a bootstrap with these keys loses acknowledged writes, although its containers' agents have a log of the last etcd cluster. */
  isKeptLogIgnored(keys: ReadonlyMap<string, string>): boolean {
    const { containers, etcd, name, store } = this.#world;
    const committed = etcd.committed(name);
    if (committed === undefined || committed.log.keys === keys) return false;
    const agents = containers
      .livingOf(name)
      .flatMap(({ taskId, agentId }) => (store.intents.get(taskId)?.initialCluster == null ? [] : agentId));
    return containers.deadMembers
      .values()
      .some(({ agentId, position }) => agents.includes(agentId) && position.clusterId === committed.clusterId && position.term > 1);
  }

  /** Checks that no member restarts with an empty disk. Its votes are stored only there, so it could vote twice in a term. */
  #memberStarted(memberId: string, taskId: string): void {
    const before = this.#members.get(memberId);
    if (before !== undefined) this.#broken(`the etcd member ${memberId} of ${before} restarts in ${taskId} with an empty data directory`);
    this.#members.set(memberId, taskId);
  }

  /**
   * Checks that a daemon makes one membership change at a time, and returns the callback for the change's end. The count is per daemon,
   * because a frozen predecessor's request may still be pending.
   */
  beginChange(place: Place, what: string): () => void {
    const pending = this.#changing.get(place) ?? 0;
    if (pending > 0) this.#broken(`${place} ${what} while another membership change is in progress`);
    this.#changing.set(place, pending + 1);
    return () => {
      const count = this.#changing.get(place);
      if (count !== undefined) this.#changing.set(place, Math.max(0, count - 1));
    };
  }

  daemonEnded(place: Place): void {
    this.#changing.delete(place);
  }

  /** Checks that the daemon may cause an effect: no other daemon is active, and the cluster is not paused. */
  effect(place: Place, what: string): void {
    const { inCharge } = this.#world.store;
    if (inCharge !== null && inCharge !== place) this.#broken(`${place} ${what} while ${inCharge} is active`);
    // An effect that was already due when the pause was requested is issued before the pause is stored.
    if (this.#world.store.commands.isPaused) this.#broken(`${place} ${what} while the cluster is paused`);
  }

  /** Checks that a daemon's kill of this container leaves a quorum, and destroys no last copy unannounced. */
  kill(place: Place, taskId: string): void {
    const { clock, containers, etcd, lastFaultMs, name, slowHost } = this.#world;
    const voters = etcd.voters(name);
    const isDeliberate = !this.#doomed.has(taskId) && clock.now() - lastFaultMs > detectionDelayMs && !this.#givenUp.has(taskId);
    if (isDeliberate && etcd.hasOnlyCopy(taskId) && !this.#announced.includes(taskId) && !this.#isRemovedAndCovered(taskId))
      this.#broken(`${place} kills ${taskId} without a warning that it has the only copy of a write`);
    this.#doomed.add(taskId);
    if (this.#givenUp.has(taskId)) this.#strays.add(taskId);
    if (voters?.includes(taskId) !== true || !etcd.runs(taskId)) return;
    const isWorking = (voter: string): boolean => containers.all.get(voter)?.frozen === false || slowHost.isStalled(voter);
    const left = voters.filter((voter) => voter !== taskId && etcd.runs(voter) && isWorking(voter));
    if (left.length >= quorum(voters.length)) return;
    // The daemon could not have detected so recent a fault when it decided to kill.
    if (clock.now() - lastFaultMs <= detectionDelayMs) return;
    this.#broken(`${place} kills ${taskId} and breaks the quorum: ${left.length} of ${voters.length} voters remain`);
  }

  /** Whether etcd has removed this member, and a dead member's log has all of its writes. A new cluster then starts from such a log. */
  #isRemovedAndCovered(taskId: string): boolean {
    const { containers, etcd, name } = this.#world;
    const own = etcd.remainsOf(taskId);
    if (own === undefined || etcd.livingMembers(name).includes(taskId)) return false;
    return containers.deadMembers
      .values()
      .some(({ position, log }) => position.clusterId === own.position.clusterId && log.revision >= own.log.revision);
  }

  isDoomed(taskId: string): boolean {
    return this.#doomed.has(taskId);
  }

  forgotten(taskId: string): void {
    this.#givenUp.add(taskId);
    if (this.#isFenced(taskId)) return void this.#strays.add(taskId);
    // The daemon cannot be blamed for a status update that it has not received yet.
    const task = this.#world.mesos.tasks.get(taskId);
    if (
      task?.phase === 'running' &&
      !this.#endedUntold(task) &&
      task.acknowledged &&
      this.#world.clock.now() - task.acknowledgedAtMs > raceWindowMs
    )
      this.#broken(`the intent of ${taskId} is deleted while the task is running`);
  }

  /** Whether a task can do no harm if it still runs: a daemon tried to kill it, it has no vote, and its Jupyter has stopped. */
  #isFenced(taskId: string): boolean {
    const { containers, etcd, name } = this.#world;
    const container = containers.all.get(taskId);
    const isServing = container?.jupyter === 'up' && !container.frozen && !container.isStray;
    return this.#doomed.has(taskId) && !isServing && etcd.voters(name)?.includes(taskId) !== true;
  }

  /** Checks that gateways open routes in epoch order, and never route to two Jupyter servers at once. */
  routeOrder(): void {
    const { gateways, store } = this.#world;
    const serving = new Set<string>();
    for (const { place, open, isFailsafe } of gateways) {
      if (open === null) continue;
      serving.add(open.container);
      if (!isFailsafe && open.epoch < this.#lastEpoch && store.confirmedEpoch > open.epoch)
        this.#broken(`${place} opens epoch ${open.epoch} after epoch ${this.#lastEpoch}`);
      this.#lastEpoch = Math.max(this.#lastEpoch, open.epoch);
    }
    if (serving.size > 1) this.#broken(`gateways route to two Jupyter servers: ${[...serving].join(' and ')}`);
  }

  /** Checks that no gateway would forward a request now under an epoch whose closure was confirmed. */
  bytes(): void {
    const { gateways, store } = this.#world;
    for (const gateway of gateways) {
      // This runs after every event, so the cheap test comes first.
      if (store.confirmedEpoch <= gateway.openedEpoch) continue;
      const { open } = gateway;
      // The daemon does not wait for a gateway in failsafe mode, which may reach only the Jupyter that started last.
      if (open !== null && !(gateway.isFailsafe && open.container === this.#startedLast)) {
        this.#broken(
          `${gateway.place} forwards to ${open.container} under epoch ${open.epoch}, ` +
            `after the confirmed closure at epoch ${store.confirmedEpoch}`,
        );
      }
    }
  }

  /** Whether the task of a removed framework has died. The master notifies no scheduler of that, so the container's state decides. */
  #endedUntold({ taskId, frameworkId }: SimTask): boolean {
    const { containers, mesos } = this.#world;
    return mesos.isRemoved(frameworkId) && containers.all.get(taskId)?.alive !== true;
  }

  /** Checks that no old member is running when a new etcd cluster is bootstrapped, because the new one lacks the old one's data. */
  #bootstrapped(initialMember: string): void {
    const living = this.#world.etcd.livingMembers(this.#world.name);
    if (living.length > 0)
      this.#broken(`${initialMember} bootstraps a new etcd cluster while old members are running: ${living.join(', ')}`);
  }

  #launch(taskId: string, tasks: ReadonlyMap<string, SimTask>): void {
    const { store, clock } = this.#world;
    if (tasks.has(taskId)) this.#broken(`${taskId} is launched twice`);
    if (!store.intents.has(taskId)) this.#broken(`${taskId} is launched without an intent`);
    const slot = /-s(\d+)-/.exec(taskId)?.[1] ?? '';
    const before = this.#launched.get(slot);
    const former = before === undefined ? undefined : tasks.get(before);
    // The update about a predecessor that has only just returned may have crossed this launch.
    const known = former?.acknowledged === true && clock.now() - former.acknowledgedAtMs > raceWindowMs;
    if (before !== undefined && store.intents.has(before)) this.#broken(`${taskId} is launched while its slot still belongs to ${before}`);
    if (former?.phase === 'running' && known && !this.#endedUntold(former) && !this.#strays.has(former.taskId))
      this.#broken(`${taskId} is launched while its predecessor ${String(before)} is running`);
    this.#launched.set(slot, taskId);
    const other = secondCanary(this.#world, taskId);
    if (other !== null) this.#broken(`${taskId} is launched with the broken image that ${other} already has`);
  }

  #jupyter(started: SimContainer): void {
    const { containers, gateways, name, store } = this.#world;
    this.#startedLast = started.taskId;
    // An unreachable Jupyter counts, because it can still write to the share. A frozen one does not: it checks its lease on resuming.
    const others = containers.livingOf(name).filter((other) => other !== started && other.jupyter === 'up' && !other.frozen);
    const routed = others.filter(({ taskId }) => gateways.some(({ open }) => open?.container === taskId));
    if (routed.length > 0) this.#broken(`Jupyter serves on ${started.taskId} while a gateway routes to ${routed[0]?.taskId ?? ''}`);
    // An abandoned or manually started Jupyter is exempt, because the daemon stops it only once it finds it.
    const left = others.find(({ taskId, isStray }) => !isStray && store.intents.has(taskId));
    if (left !== undefined) this.#broken(`Jupyter serves on both ${started.taskId} and ${left.taskId}`);
  }

  /** Checks that the routed Jupyter is not stopped as a stray, which would interrupt users although nothing has failed. */
  #stray(taskId: string): void {
    if (this.#world.store.route.container === taskId) this.#broken(`the routed Jupyter on ${taskId} is stopped as a stray`);
  }

  #hosts({ taskId, hosts }: SimContainer): void {
    const { name: cluster, size } = this.#world;
    const table = parseHostsTable(hosts, cluster);
    for (let k = 0; k < size; k += 1) {
      const name = nameAt(cluster, k);
      if (hosts.split(/\s+/).filter((word) => word === name).length > 1) this.#broken(`the hosts file of ${taskId} lists ${name} twice`);
    }
    if (new Set(table.values()).size !== table.size) this.#broken(`the hosts file of ${taskId} has a duplicate address`);
  }
}

function recoveryKey(survivor: string, revision: string): string {
  return `${survivor} up to ${revision}`;
}
