/** For each fault of the demo, the headline and the incident agree with what happened in the simulator. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '#inspector/web/model/store.ts';
import { LiveWorld } from '../../../../src/sim/demo/live-world.ts';
import { hasDaemon } from '../../../../src/inspector/health.ts';
import { clusterAt } from '../../../../src/inspector/web/cluster-at.ts';
import { headlineOf } from '../../../../src/inspector/web/headline.ts';
import { incidentsOf } from '../../../../src/inspector/web/incidents.ts';
import { walkthroughOf } from '../../../../src/inspector/web/walkthrough.ts';
import { faults } from '../../../../src/sim/faults.ts';
import { isFullRun } from '../../../support/extent.ts';

const sampleMs = 25;

/** Injects a fault into a healthy demo, and samples the page and the simulator until the cluster has recovered. */
async function observe(fault: string, seed: number) {
  const demo = new LiveWorld({ name: 'demo', seed, size: 3, speed: 0 });
  const world = demo.simulation;
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  /** Every headline since the last sample, however briefly it was shown. */
  const headlines = new Set<string>();
  const headline = (): string => {
    const facts = clusterAt(store, store.last);
    const { title = '', why = '' } = facts === null ? {} : headlineOf(facts, hasDaemon(facts));
    return `${title}: ${why}`;
  };
  demo.feed.read(
    (event) => {
      store.add(event);
      if (event.type === '@inspector.facts') headlines.add(headline());
    },
    (definition) => store.definitions.set(definition.id, definition),
  );
  let daemon: string | null = null;
  const sample = () => {
    const isSameDaemon = daemon === world.store.inCharge;
    daemon = world.store.inCharge;
    const shown = [...headlines, headline()];
    headlines.clear();
    return {
      atMs: demo.clock.now(),
      shown,
      isServing: demo.isServing(),
      hasStorage: demo.hasStorage(),
      leader: world.leader,
      isLeaderRouted: world.leader === world.store.route.container,
      term: world.truth()?.term,
      epoch: world.store.route.epoch,
      isPaused: world.store.commands.isPaused,
      daemon,
      hasDaemon:
        isSameDaemon &&
        world.daemons
          .actorOf(daemon ?? '')
          ?.getSnapshot()
          .hasTag('managing') === true,
      running: world.containers.living.map(({ taskId }) => taskId),
      members: (world.etcd.voters('demo') ?? []).filter((taskId) => world.etcd.runs(taskId)).length,
    };
  };
  try {
    demo.begin();
    await demo.pass(10_000);
    headlines.clear();
    const samples = [sample()];
    const did = demo.strike(fault);
    let untilMs = demo.clock.now() + 5_000;
    for (const limitMs = untilMs + 400_000; demo.clock.now() < Math.min(untilMs, limitMs);) {
      await demo.pass(sampleMs);
      samples.push(sample());
      const { atMs = 0, forMs = 0 } = world.story.findLast(({ source }) => source === 'fault') ?? {};
      const isOver = world.clock.now() > atMs + forMs && demo.isHealthy() && headline().startsWith('Healthy');
      if (!isOver) untilMs = demo.clock.now() + 3_000;
    }
    return { did, samples, store, incidents: [...incidentsOf(store)] };
  } finally {
    demo.end();
  }
}

type Sample = Awaited<ReturnType<typeof observe>>['samples'][number];

/** What a headline claims, what must then be true, and how long the daemon may take to notice a change. */
const claims: readonly (readonly [RegExp, (sample: Sample, found: RegExpExecArray) => boolean, lagMs: number])[] = [
  [/^Healthy|Jupyter still serves/, ({ isServing }) => isServing, 100],
  [/^Healthy: (\d+) containers/, ({ members }, [, count]) => members >= Number(count), 2_000],
  [/^Healthy/, ({ hasStorage }) => hasStorage, 15_000],
  [/\((s\d+)-(i\d+)\) leads and serves/, ({ leader }, [, slot, life]) => RegExp(`-${slot}-\\w+-${life}$`).test(leader ?? ''), 5_000],
  [/Jupyter is unreachable/, ({ isServing }) => !isServing, 100],
  [/^(\d+) of \d+ containers are members/, ({ members }, [, count]) => members <= Number(count), 2_000],
  [/^(\d+) of \d+ containers are members/, ({ members }, [, count]) => members >= Number(count), 2_000],
  [/The other members keep serving/, ({ leader }) => leader !== null, 2_000],
  [/evicted container/, () => false, 0],
  [/etcd has lost its quorum/, ({ leader }) => leader === null, 2_000],
  [/No daemon is active/, (sample) => !sample.hasDaemon, 100],
  [/Regent is paused/, ({ isPaused }) => isPaused, 1_000],
];

const expectedTitles: Readonly<Record<string, string>> = {
  'kill-daemon': 'No daemon is active',
  'kill-majority': 'etcd has lost its quorum',
  'kill-master': 'The Mesos master is unreachable',
  pause: 'Regent is paused',
};

for (const { name } of faults)
  for (const seed of isFullRun ? [21, 22, 23] : [21])
    test(`${name} (seed ${seed}): the headline and the incidents are true`, async () => {
      const { did, samples, store, incidents } = await observe(name, seed);
      const [first = assert.fail(), last = assert.fail()] = [samples[0], samples.at(-1)];
      assert.notEqual(did, null);
      const titles = samples.flatMap(({ shown }) => shown.map((text) => text.split(':')[0]));
      assert.ok(titles.includes(expectedTitles[name] ?? 'Healthy'), [...new Set(titles)].join('\n'));
      assert.match(last.shown.at(-1) ?? '', /^Healthy/);
      for (const [index, { shown, atMs }] of samples.entries())
        for (const [pattern, isTrue, lagMs] of claims) {
          const found = shown.map((text) => pattern.exec(text)).find((each) => each !== null) ?? null;
          const recent = samples.slice(Math.max(0, index - lagMs / sampleMs), index + 2);
          assert.ok(found === null || recent.some((sample) => isTrue(sample, found)), `at ${atMs - first.atMs} ms: ${found?.input}`);
        }

      const has = (...kinds: string[]): boolean => incidents.some(({ steps }) => steps.some(({ what }) => kinds.includes(what)));
      const hasEnded = samples.some(({ running }) => running.some((taskId) => !last.running.includes(taskId)));
      assert.equal(has('lost', 'stopped'), hasEnded, 'a container is gone');
      assert.equal(has('exposed'), last.epoch > first.epoch, 'the route opened');
      assert.ok(has('elected') || last.leader === first.leader, 'another leader was elected');
      assert.ok(!has('elected') || samples.some(({ leader, term }) => leader !== first.leader || term !== first.term), 'no election');
      assert.ok(!has('inactive') || last.daemon !== first.daemon, 'the daemon stayed active');
      if (incidents.length > 0) assert.equal(incidents[0]?.steps[0]?.what, 'fault', 'the fault is the cause');

      for (const incident of incidents) {
        const { steps, participants } = walkthroughOf(store, incident) ?? assert.fail('nothing to watch');
        assert.ok(
          steps.length >= 3 && steps.every(({ position }, k) => position > (steps[k - 1]?.position ?? -1)),
          'the steps are in order',
        );
        assert.doesNotMatch(steps.map(({ sentence }) => sentence).join('\n'), /s\d+-(?:g\w+-)?i\d|undefined|unknown agent|no container/);
        for (const { taskId, passages } of participants)
          if (passages.at(-1)?.stage === 'Replacing') assert.ok(!last.running.includes(taskId), `${taskId} still runs`);
      }

      // The downtime is that of a client. It lacks the time until the daemon noticed, and includes serving by a former leader.
      const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
      const trueMs = sampleMs * samples.filter(({ isServing }) => !isServing).length;
      const leaderlessMs = sampleMs * samples.filter(({ isServing, isLeaderRouted }) => isServing && !isLeaderRouted).length;
      const shownMs = sum(incidents.map(({ downtimeMs }) => downtimeMs));
      const failovers = incidents.flatMap((incident) => incident.failovers);
      const toleranceMs = 3 * sampleMs * (1 + failovers.length);
      const unnoticedMs = sum(failovers.map(({ detectionMs }) => detectionMs ?? 0));
      assert.ok(
        shownMs <= trueMs + leaderlessMs + toleranceMs && shownMs + unnoticedMs >= trueMs - toleranceMs,
        `${shownMs} ms shown, ${trueMs} ms true`,
      );
    });
