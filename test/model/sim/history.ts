/** One seeded simulation run: the cluster forms, suffers rounds of faults, must be healthy after each, switches over, and is torn down. */
import type { InspectionEvent } from 'xstate';
import type { composeCluster } from '../../../src/composition.ts';
import type { ClusterActor } from '../../../src/sim/daemons.ts';
import { etcdAnswersWithinMs } from '../../../src/sim/etcd-clients.ts';
import { faultNamed, faults, type Fault } from '../../../src/sim/faults.ts';
import { inject } from '../../../src/sim/faults/fault.ts';
import type { Place } from '../../../src/sim/network.ts';
import { followAdvice } from '../../../src/sim/operator.ts';
import { Random } from '../../../src/sim/random.ts';
import { backupsOf } from './backups.ts';
import { simulateKeepers } from './keeper-faults.ts';
import { checkSwitchover } from './planned-moves.ts';
import { drawSchedule, strikesOf, withStrikes, type Schedule, type ScheduledFault } from './schedule.ts';
import { shrink } from './shrink.ts';
import { SimWorld, type LogLine } from '../../../src/sim/world.ts';

export interface HistoryOptions {
  readonly seed: number;
  /** Number of containers. Default: 3, 5 or 7, depending on the seed. */
  readonly size?: number;
  readonly rounds?: number;
  /** Number of faults in each round. */
  readonly strikes?: number;
  readonly among?: readonly Fault[];
  /** Replaces Regent's statecharts, for example with a mutant. */
  readonly compose?: typeof composeCluster;
}

export interface Watchers {
  readonly compose?: typeof composeCluster | undefined;
  /** Creates the inspection observer of each daemon, before its statechart starts. */
  readonly inspect?: ((place: Place, actor: () => ClusterActor, world: SimWorld) => (event: InspectionEvent) => void) | undefined;
  /** Called with every line of the event log. */
  readonly onStory?: ((line: LogLine) => void) | undefined;
  /** Called at the end of the run, before the daemons are stopped. */
  readonly onEnd?: (() => void) | undefined;
}

export interface History {
  readonly seed: number;
  readonly schedule: Schedule;
  readonly ok: boolean;
  /** The violated invariant or the failure to converge; `null` if the run passed. */
  readonly why: string | null;
  readonly virtualMs: number;
  /** Number of timers that fired. */
  readonly events: number;
  readonly story: readonly LogLine[];
}

/** Deadline for convergence after the last fault. It is well above a statechart's longest timeout, that of a launch (60 s). */
const convergenceTimeoutMs = 150_000;
/** How long after the end of all faults a daemon may still exit, because a fault has cost it its lease. It is twice the longest lease. */
const deposedWithinMs = 10_000;
/** Deadline for replacing a container that was stopped for rebalancing. */
const rebalanceTimeoutMs = 20_000;
/** Deadline for the teardown. Faults that are injected during it last at most 30 s. */
const teardownTimeoutMs = 120_000;
/** How long the teardown waits for the daemon's Mesos subscription. The command is sent anyway; a daemon that cannot complete it exits. */
const subscribeTimeoutMs = 10_000;
const teardownAttemptMs = 25_000;
/** Time after the teardown for executors to stop their tasks and for gateways to see the closed route. */
const shutdownGraceMs = 10_000;

export function runHistory({ compose, among = faults, ...options }: HistoryOptions): Promise<History> {
  return executeSchedule(drawSchedule({ ...options, among: among.map(({ name }) => name) }), { compose });
}

/** Executes a schedule. The same schedule always gives the same run, byte for byte. */
export async function executeSchedule(schedule: Schedule, { compose, inspect, onStory, onEnd }: Watchers = {}): Promise<History> {
  const { seed, size, agents, gateways, standbys, rounds, last } = schedule;
  const world: SimWorld = new SimWorld({
    seed,
    size,
    agents,
    gateways,
    standbys,
    onQuorumLoss: seed % 2 === 0 ? 'auto' : seed % 10 === 3 ? 'ask' : 'accept-loss',
    placement: seed % 4 < 2 ? 'spread' : 'leader',
    ...(compose === undefined ? {} : { compose }),
    ...(onStory === undefined ? {} : { onStory }),
    ...(inspect === undefined ? {} : { inspect: (place, actor) => inspect(place, actor, world) }),
  });
  const finish = (why: string | null): History => {
    onEnd?.();
    world.end();
    return { seed, schedule, ok: why === null, why, virtualMs: world.clock.now(), events: world.clock.fired, story: world.story };
  };
  const until = (atMs: number, done?: () => boolean): Promise<boolean> => world.run(Math.max(0, atMs - world.clock.now()), done);
  const execute = ({ fault, seed: drawn }: ScheduledFault): void => {
    inject(faultNamed(fault), world, new Random(drawn));
  };
  world.startDaemon();
  followAdvice(world);
  world.jobs.begin({ hasFaults: true });
  backupsOf(world, seed).begin(60_000, 0.1);
  for (const { strikes, overMs, endMs } of rounds) {
    for (const strike of strikes) {
      await until(strike.atMs);
      if (world.violations[0] !== undefined) return finish(world.violations[0]);
      execute(strike);
    }
    await until(overMs);
    if (world.violations[0] !== undefined) return finish(world.violations[0]);
    world.healAll();
    world.restartDaemon();
    world.log('fault', 'all faults are over');
    if (!(await world.run(convergenceTimeoutMs, () => world.isHealthy()))) {
      return finish(
        world.violations[0] ?? `not healthy within ${convergenceTimeoutMs / 1_000} s after the last fault: ${world.failedCheck() ?? ''}`,
      );
    }
    const saved = world.user.acknowledged;
    const before = world.service;
    await until(endMs);
    if (world.failedCheck() !== null && isRebalancing(world)) await world.run(rebalanceTimeoutMs, () => world.isHealthy());
    const missing =
      world.violations[0] ??
      world.failedCheck() ??
      (world.user.acknowledged === saved ? 'the user can no longer save a notebook' : null) ??
      (world.containers.hasCurrentSnapshot(world.leader ?? '') ? null : 'the running etcd cluster has no snapshot') ??
      world.jobs.failedCheck() ??
      lateRestart(world, overMs) ??
      (world.service === before ? null : `"${before}" changed to "${world.service}" without a fault`);
    if (missing !== null) return finish(world.violations[0] ?? `unhealthy again after recovery: ${missing}`);
  }
  const slowMove = (await checkSwitchover(world)) ?? (await checkSwitchover(world));
  if (slowMove !== null) return finish(slowMove);
  world.etcdClients.leave();
  await world.run(etcdAnswersWithinMs);
  const lost = world.violations[0] ?? world.etcdClients.lost();
  if (lost !== null) return finish(lost);
  const strikesAfterMs = last.map(({ atMs }) => atMs);
  world.clock.setTimeout(() => last.forEach(execute), Math.max(0, ...strikesAfterMs));
  const left = await tearDown(world);
  return finish(world.violations[0] ?? left ?? (await failureOfKeepers(world, seed)));
}

/** Runs one episode of the storage keepers, whose log joins the cluster's only if it fails. */
async function failureOfKeepers(world: SimWorld, seed: number): Promise<string | null> {
  const { violations, log } = await simulateKeepers(seed, 1);
  if (violations.length > 0) for (const line of log) world.log('keepers', line);
  return violations[0] ?? null;
}

/** Describes a daemon's exit that no fault explains; `null` if there is none. A restart must not be what repairs the cluster. */
function lateRestart({ daemons }: SimWorld, overMs: number): string | null {
  return daemons.lastExitMs > overMs + deposedWithinMs ? `a daemon exited at ${daemons.lastExitMs} ms, without a fault` : null;
}

/** Whether a container was just stopped for rebalancing. That happens at most once a minute, so the cluster is healthy in between. */
function isRebalancing({ story, clock }: SimWorld): boolean {
  const last = story.findLast(({ event }) => event?.code === 'container.lost');
  if (last === undefined || clock.now() - last.atMs > rebalanceTimeoutMs) return false;
  return last.event?.code === 'container.lost' && last.event.fields.cause === 'rebalance';
}

/** Repeats the teardown, as `down` does, until it succeeds or times out. Returns what is left; `null` if nothing, or after a violation. */
async function tearDown(world: SimWorld): Promise<string | null> {
  const endMs = world.clock.now() + teardownTimeoutMs;
  world.user.leave();
  // A standby would take over and create the cluster again.
  world.daemons.wanted = 1;
  for (const place of world.daemons.places) if (place !== world.daemonPlace) world.daemons.kill(place);
  while (world.clock.now() < endMs && !world.daemons.isTornDown) {
    if (world.daemonPlace === null) world.restartDaemon();
    await world.run(subscribeTimeoutMs, () => world.daemons.isSubscribed(world.daemonPlace));
    world.daemons.order(world.daemonPlace, { type: 'cluster.tearDown' });
    await world.run(teardownAttemptMs, () => world.daemons.places.length === 0);
    if (world.violations.length > 0) return null;
  }
  world.healAll();
  if (!world.daemons.isTornDown) return `not torn down within ${teardownTimeoutMs / 1_000} s`;
  await world.run(shutdownGraceMs);
  return leakedResources(world);
}

/** Minimizes a failed run: finds a subset of its faults that causes the same kind of failure. */
export async function shrinkHistory(failed: History, { compose }: Pick<Watchers, 'compose'> = {}): Promise<History> {
  let smallest = failed;
  await shrink(strikesOf(failed.schedule), async (part) => {
    const history = await executeSchedule(withStrikes(failed.schedule, part), { compose });
    // A different failure would be a different bug.
    if (history.ok || kindOf(history.why) !== kindOf(failed.why)) return false;
    smallest = history;
    return true;
  });
  return smallest;
}

/** Masks ids and numbers in a failure message, so that failures of different runs can be compared. */
function kindOf(why: string | null): string {
  return (why ?? '').replace(/[\w-]*\d[\w.-]*/g, '#');
}

/** Formats a run's event log: time in seconds, source and message on each line. */
export function formatLog({ story }: History): string {
  return story.map(({ atMs, source, sentence }) => `${(atMs / 1000).toFixed(3).padStart(9)} ${source.padEnd(10)} ${sentence}`).join('\n');
}

/** Describes what a teardown left behind; `null` if nothing. */
function leakedResources(world: SimWorld): string | null {
  const living = world.containers.livingOf(world.name).map(({ taskId }) => taskId);
  if (living.length > 0) return `the teardown left containers running: ${living.join(', ')}`;
  const frameworks = world.mesos.frameworksLeft();
  if (frameworks.length > 0) return `the teardown left frameworks in Mesos: ${frameworks.join(', ')}`;
  if (world.store.intents.size > 0 || world.store.frameworkId !== null) return 'the teardown left records in the infra etcd';
  if (world.store.route.container !== null) return `the teardown left a route to ${world.store.route.container}`;
  return null;
}
