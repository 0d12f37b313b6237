/** The inspector's event log over simulated failovers, checked against the daemon's own state and the containers' hosts files. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createFactsTeller, type FactsTeller } from '#inspector/facts-teller.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import type { DecisionEvent, FeedEvent } from '#inspector/feed-format.ts';
import { createRedactor } from '#inspector/plain.ts';
import { Store } from '#inspector/web/model/store.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';
import { parseHostsTable } from '../../../src/domain/containers/hosts-table.ts';
import { createDaemonsFacts } from '../../../src/inspector/daemons-facts.ts';
import { causeInCluster } from '../../../src/inspector/web/causes.ts';
import { clusterAt } from '../../../src/inspector/web/cluster-at.ts';
import { labelOf } from '../../../src/inspector/web/containers.ts';
import { lanesOf } from '../../../src/inspector/web/lanes.ts';
import { sayNamed } from '../../../src/inspector/web/names.ts';
import { faultNamed } from '../../../src/sim/faults.ts';
import { inject } from '../../../src/sim/faults/fault.ts';
import { followAdvice } from '../../../src/sim/operator.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimWorld } from '../../../src/sim/world.ts';
import { isFullRun } from '../../support/extent.ts';

const seeds = Array.from({ length: isFullRun ? 40 : 4 }, (_, k) => k + 1);
const faults = [
  'kill-leader',
  'move-leader',
  'partition',
  'freeze',
  'lose-agent',
  'kill-follower',
  'kill-majority',
  'kill-daemon',
  'scale',
];
const taskIds = /sim-s\d+-g\d+-i\d+/g;
const handleOf = (taskId: string): string => taskId.replace(/^sim-(s\d+)-g\d+/, '$1');
const ownNameOf = (address: string, hosts: string): string | undefined =>
  [...parseHostsTable(hosts, 'sim')].find(([, at]) => at === address)?.[0];

/** What was true when a line was logged. */
interface Truth {
  readonly line: DecisionEvent;
  /** The hostname that the active daemon last assigned to each container. */
  readonly assigned: ReadonlyMap<string, string>;
  /** The hostname of each container when it was last seen running. */
  readonly whileAlive: ReadonlyMap<string, string>;
  /** The hostname that each container's own hosts file gives it. */
  readonly own: ReadonlyMap<string, string | undefined>;
  /** The task ids in the stored table of hostnames. */
  readonly stored: readonly (string | null)[];
  readonly living: ReadonlySet<string>;
  /** The line as a page that was open at the time showed it. */
  readonly shown: string;
}

class Run {
  readonly truths: Truth[] = [];
  readonly store = new Store(new Map(), 1_000_000);
  readonly feed: Feed;
  readonly world: SimWorld;
  readonly #facts: FactsTeller;
  readonly #random: Random;
  readonly #assigned = new Map<string, string>();
  readonly #whileAlive = new Map<string, string>();

  constructor(seed: number, size: number) {
    this.#random = new Random(seed);
    const clock = { now: () => Math.round((this.world as SimWorld | undefined)?.clock.now() ?? 0), after: () => () => undefined };
    const redactor = createRedactor();
    const feed = (this.feed = createFeed({ clock, run: 'run', title: 'sim', source: 'demo', keep: Infinity }));
    const daemons = createDaemonsFacts({ clock, masters: [] });
    // A daemon batches its facts. These timers never fire, which is the worst case: only a log line flushes them.
    const facts = (this.#facts = createFactsTeller({
      feed,
      clock,
      redactor,
      facts: (events) => daemons.now(events),
      everyMs: seed % 2 === 0 ? 20 : 0,
    }));
    this.store.frame(feed.frameAt(0) ?? assert.fail(), 0);
    feed.read(
      (event) => {
        this.store.add(event);
        if (event.type === '@inspector.decision') this.#note(event);
      },
      (definition) => this.store.definitions.set(definition.id, definition),
    );
    this.world = new SimWorld({
      seed,
      size,
      agents: 5,
      inspect: (place, actor) => {
        daemons.add(place, actor);
        return createXStateSource({ isImmutable: true, feed, clock, redactor, facts, program: { id: place, kind: 'native', label: place } })
          .inspect;
      },
    });
    this.world.startDaemon();
    followAdvice(this.world);
  }

  async settle(): Promise<void> {
    await this.world.run(2_000);
    await this.world.run(600_000, () => this.world.isHealthy());
    assert.ok(this.world.isHealthy(), this.world.failedCheck() ?? '');
    // The daemon learns of it with its next poll.
    await this.world.run(2_000);
    this.#facts.now();
  }

  async strike(fault = this.#random.pick(faults)): Promise<void> {
    inject(faultNamed(fault), this.world, this.#random);
    await this.settle();
  }

  /** A page that opens at `seq`, or a recording that starts there. */
  openAt(seq: number, edit = (event: FeedEvent): FeedEvent => event): Store {
    const store = new Store(this.store.definitions, 1_000_000);
    store.frame(structuredClone(this.feed.frameAt(seq) ?? assert.fail()), 0);
    for (const text of this.feed.textsAfter(seq) ?? []) store.add(edit(JSON.parse(text) as FeedEvent));
    return store;
  }

  #note(line: DecisionEvent): void {
    const { daemons, containers } = this.world;
    const active = daemons.places.map((place) => daemons.actorOf(place)?.getSnapshot()).findLast((each) => each?.hasTag('managing'));
    const living = new Set(containers.living.map(({ taskId }) => taskId));
    for (const [k, taskId] of active?.context.names.entries() ?? []) {
      if (taskId === null) continue;
      this.#assigned.set(taskId, `sim-${k}`);
      if (living.has(taskId)) this.#whileAlive.set(taskId, `sim-${k}`);
    }
    const own = new Map([...containers.all.values()].map(({ taskId, address, hosts }) => [taskId, ownNameOf(address, hosts)]));
    const [assigned, whileAlive] = [new Map(this.#assigned), new Map(this.#whileAlive)];
    this.truths.push({
      line,
      assigned,
      whileAlive,
      own,
      stored: [...this.world.store.names],
      living,
      shown: sayNamed(this.store, { ...line }),
    });
  }
}

function checkNames({ line, assigned, own, stored, shown }: Truth): void {
  const labels = [...shown.matchAll(/(?:(sim-\d+) \()?\b(s\d+-i\d+)\b/g)];
  const mentioned = line.sentence.match(taskIds) ?? [];
  assert.deepEqual(
    labels.map(([, , handle]) => handle),
    mentioned.map(handleOf),
    shown,
  );
  assert.equal(new Set(mentioned.map(handleOf)).size, new Set(mentioned).size, `two containers share a label: ${shown}`);
  for (const [k, taskId] of mentioned.entries()) {
    const hostname = labels[k]?.[1];
    // A container that the new name has not reached keeps an earlier one: its own, or the stored one, which is all that a new daemon knows.
    const earlier = own.get(taskId) === assigned.get(taskId) ? [] : [own.get(taskId), `sim-${stored.indexOf(taskId)}`];
    const isUnaware = hostname !== undefined && earlier.includes(hostname);
    assert.ok(hostname === assigned.get(taskId) || isUnaware, `${taskId} was ${assigned.get(taskId)} at ${line.atMs}: ${shown}`);
  }
}

/** Every hostname that the daemon has changed between two lines was announced by a line. */
function checkAnnouncements(truths: readonly Truth[]): void {
  const announced = new Map<unknown, unknown>();
  for (const { line, assigned, living, shown } of truths) {
    const { taskId, hostname, previous, vacated } = (line.fields ?? {}) as Record<string, string>;
    if (line.code?.startsWith('names.') !== true)
      for (const each of living) assert.equal(announced.get(each), assigned.get(each), `${each} at ${line.atMs}: ${shown}`);
    if (line.code === 'names.assigned' || line.code === 'names.swapped') announced.set(taskId, hostname);
    if (line.code === 'names.swapped') announced.set(previous, vacated);
  }
}

const linesOf = (store: Store): ReadonlyMap<number, string> => new Map(storyOf(store).map(({ line }) => [line.seq, sayNamed(store, line)]));

for (const seed of seeds)
  test(`seed ${seed}: every log line names the containers as they were called then, in every page that shows it`, async (t) => {
    const run = new Run(seed, seed % 4 === 0 ? 5 : 3);
    t.after(() => run.world.end());
    await run.settle();
    for (const fault of ['kill-leader', 'move-leader', undefined, undefined, undefined]) await run.strike(fault);
    const { truths, store } = run;
    const swaps = truths.filter(({ line }) => line.code === 'names.swapped');
    assert.ok(swaps.length >= 2, `${swaps.length} swaps`);
    for (const truth of truths) checkNames(truth);
    checkAnnouncements(truths);

    for (const { line, shown, whileAlive, living } of truths) {
      assert.doesNotMatch(`${shown} ${causeInCluster(store, line)?.text}`, /unnamed|is done|-g\d+-/);
      const [taskId = ''] = line.sentence.match(taskIds) ?? [];
      if (line.code === 'container.lost' && !living.has(taskId) && whileAlive.get(taskId) === 'sim-0') assert.match(shown, /^sim-0 /);
      // The cards use the same labels.
      for (const card of Object.values(clusterAt(store, store.positionOf(line.seq))?.containers ?? {}))
        if (line.sentence.match(taskIds)?.includes(card.taskId) === true) assert.ok(shown.includes(labelOf(card)), shown);
    }

    // So do the lanes, at the end.
    const lanes = lanesOf(store).map(({ name }) => name);
    for (const { taskId, address, hosts } of run.world.containers.living)
      assert.ok(lanes.includes(`${ownNameOf(address, hosts)} (${handleOf(taskId)})`), `${taskId} in ${lanes.join()}`);

    // A page may open at any moment: just before a swap, in the middle of the failover, or when the facts of every line are gone.
    const expected = new Map(truths.map(({ line, shown }) => [line.seq, shown]));
    const { seq = 0 } = swaps.at(-1)?.line ?? {};
    for (const from of [seq - 50, seq + 50, run.feed.state.seq])
      for (const [at, text] of linesOf(run.openAt(from))) assert.equal(text, expected.get(at), `opened at ${from}`);
  });

test('a failover is a chain of causes from the dead leader to the route, and from the report of Mesos to the replacement', async (t) => {
  const run = new Run(3, 3);
  t.after(() => run.world.end());
  await run.settle();
  const from = run.feed.state.seq;
  await run.strike('kill-leader');
  const store = run.openAt(from);
  const lines = storyOf(store).flatMap(({ line }) => (line.type === '@inspector.decision' && line.seq > from ? [line] : []));
  const causeOf = (code: string): string =>
    causeInCluster(store, lines.find((line) => line.code === code) ?? assert.fail(code))?.text ?? '';
  assert.match(causeOf('leader.died'), /^the health check of sim-0 \(s\d-i1\) found etcd dead$/);
  assert.match(causeOf('leader.elected'), /^the etcd leader sim-0 \(s\d-i1\) died/);
  for (const code of ['names.swapped', 'route.opened']) assert.match(causeOf(code), /^sim-[12] \(s\d-i1\) leads etcd/);
  assert.match(causeOf('container.lost'), /^Mesos reported on sim-0 \(s\d-i1\): TASK_FAILED/);
  for (const code of ['member.removing', 'container.launching', 'names.assigned', 'member.promoting'])
    assert.match(causeOf(code), /^sim-0 \(s\d-i1\) is lost: TASK_FAILED/);
  assert.match(run.truths.findLast(({ line }) => line.code === 'route.opened')?.shown ?? '', /Jupyter on sim-0 /);
  assert.equal(lines.at(-1)?.sentence, 'etcd has all 3 members again');
});

test('a leader that is cut off keeps its name after the swap, and its silence is the cause of the election', async (t) => {
  const run = new Run(1, 3);
  t.after(() => run.world.end());
  await run.settle();
  const leader = run.world.leader ?? assert.fail();
  run.world.network.cut(leader);
  run.world.reconsider();
  await run.world.run(60_000);
  const election = run.truths.findLast(({ line }) => line.code === 'leader.elected') ?? assert.fail();
  assert.equal(causeInCluster(run.store, election.line)?.text, `the leader sim-0 (${handleOf(leader)}) stopped responding`);
  const later = run.truths.filter(({ line }) => line.seq > election.line.seq && line.sentence.includes(leader));
  assert.ok(later.some(({ line }) => line.code === 'container.lost'));
  for (const { shown } of later) assert.ok(shown.includes(`sim-0 (${handleOf(leader)})`), shown);
});
