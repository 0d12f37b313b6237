/**
 * The jobs statechart with the simulator's job store and invariants, but with a stand-in for the rest of the cluster. A run costs a
 * fraction of a full one, and aims its faults at the steps of a start.
 */
import { createActor, createMachine, sendTo, type AnyActorRef } from 'xstate';
import { defineJobActors } from '../../../src/actors/job.actors.ts';
import { jobsMachine } from '../../../src/machines/jobs/jobs.machine.ts';
import { SimJobs } from '../../../src/sim/jobs.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import type { SimWorld } from '../../../src/sim/world.ts';

const faultsUntilMs = 150_000;
const endMs = 200_000;

interface Host {
  readonly taskId: string;
  readonly agentId: string;
  alive: boolean;
  frozen: boolean;
  runs: readonly string[];
}

/** Resolves to the violated invariant, or `null`, and to the number of runs that started. */
export async function simulateJobs(seed: number): Promise<{ why: string | null; starts: number }> {
  const [clock, random] = [new VirtualClock(), new Random(seed)];
  const network = new Network(clock, random);
  const [all, members, daemons] = [new Map<string, Host>(), new Set<Host>(), new Map<string, AnyActorRef>()];
  const violations: string[] = [];
  const later = (fromMs: number, toMs: number, act: () => unknown): unknown => clock.setTimeout(act, random.int(fromMs, toMs));
  let shareReturnsMs = 0;
  const world = {
    clock,
    network,
    lastFaultMs: 0,
    daemonPlace: null as string | null,
    store: { inCharge: null as string | null },
    daemons: { actorOf: (place: string) => daemons.get(place) },
    containers: { all, share: { isThere: () => clock.now() >= shareReturnsMs } },
    etcd: { rightToldBy: (taskId: string) => ([...members].some((host) => host.taskId === taskId) ? null : undefined) },
    truth: () => ({ members: [...members].map(({ taskId }) => ({ name: taskId })) }),
  };
  const jobs = new SimJobs(world as unknown as SimWorld, seed, (sentence) => violations.push(sentence));

  function sendRoster(): void {
    const hosts = [...members].map(({ taskId, alive }) => ({ taskId, address: taskId, accepts: alive }));
    const event = { type: 'roster.changed', roster: { placement: 'leader', hosts } };
    if (world.daemonPlace !== null) daemons.get(world.daemonPlace)?.send(event);
  }

  function addHost(): void {
    const host = { taskId: `task-${all.size}`, agentId: `agent-${all.size}`, alive: true, frozen: false, runs: [] };
    all.set(host.taskId, host);
    members.add(host);
    sendRoster();
  }

  function startDaemon(): void {
    const place = `daemon-${daemons.size}`;
    const own = network.clockOf(place);
    const pause = (ms: number): Promise<unknown> => new Promise((resolve) => own.setTimeout(() => resolve(null), ms));
    const actors = defineJobActors(jobs.store.port(place), { holdsLease: () => world.store.inCharge === place }, pause);
    const parent = createMachine({
      invoke: { id: 'jobs', src: jobsMachine.provide({ actors }) },
      on: { 'roster.changed': { actions: sendTo('jobs', ({ event }) => event) } },
    });
    const actor = createActor(parent, { clock: own });
    actor.subscribe({ error: (error) => violations.push(`the statechart failed: ${String(error)}`) });
    daemons.set(place, actor.start());
    world.daemonPlace = world.store.inCharge = place;
    sendRoster();
  }

  /** A frozen daemon wakes up after its successor has taken over. */
  function loseDaemon(isFrozen: boolean): void {
    const place = world.daemonPlace;
    if (place === null) return;
    world.daemonPlace = null;
    if (isFrozen) network.freeze(place);
    else network.end(place);
    later(1, random.pick([2_000, 2_000, 30_000]), () => {
      startDaemon();
      later(1, 5_000, () => network.wake(place));
    });
  }

  /** A frozen or partitioned container may return before it is fenced, and lives on afterwards. */
  function loseHost(how: 'kill' | 'freeze' | 'cut'): void {
    const host = random.pick([...members]);
    if (members.size < 2 || !host.alive) return;
    if (how === 'kill') Object.assign(host, { alive: false, runs: [] });
    if (how === 'freeze') host.frozen = true;
    if (how === 'cut') network.cut(host.taskId);
    later(500, 15_000, () => {
      host.frozen = false;
      network.heal(host.taskId);
      if ((host.alive && random.chance(0.3)) || !members.delete(host)) return;
      addHost();
    });
  }

  const faults = [
    ...[true, false].map((isFrozen) => () => loseDaemon(isFrozen)),
    ...(['kill', 'freeze', 'cut'] as const).map((how) => () => loseHost(how)),
    () => (shareReturnsMs = clock.now() + random.int(1, 15_000)),
  ];
  function strike(): void {
    if (clock.now() > faultsUntilMs - 30_000) return;
    world.lastFaultMs = clock.now();
    random.pick(faults)();
  }

  for (let k = 0; k < 3; k += 1) addHost();
  startDaemon();
  jobs.begin({ hasFaults: true, hasEdits: true });
  jobs.store.durationsMs = [500, 6_000];
  // Edits cause most commits. Frequent faults at all of them leave few runs, so two seeds in three aim mainly at the starts.
  const faultChance = (): number => (seed % 3 === 0 || jobs.store.nowMs % 60_000 < 8_000 ? 0.12 : 0.02);
  jobs.store.onStep = (_, step) => {
    if (/^(append|mark|start)/.test(step) && random.chance(faultChance())) strike();
  };
  for (let k = 0; k < 3; k += 1) later(10_000, faultsUntilMs, strike);
  do await new Promise((resolve) => process.nextTick(resolve));
  while (violations.length === 0 && clock.step(endMs));
  for (const actor of daemons.values()) actor.stop();
  return { why: violations[0] ?? jobs.failedCheck(), starts: jobs.starts.length };
}
