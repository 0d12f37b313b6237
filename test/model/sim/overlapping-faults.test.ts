/** On 500 generated runs with overlapping faults, the incidents agree with the simulator. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LiveWorld } from '../../../src/sim/demo/live-world.ts';
import { taskIdsIn } from '../../../src/domain/containers/container-labels.ts';
import { incidentsOf } from '../../../src/inspector/web/incidents.ts';
import { walkthroughOf } from '../../../src/inspector/web/walkthrough.ts';
import { Random } from '../../../src/sim/random.ts';
import { followedStore } from '../../support/shown-recording.ts';
import { slow } from '../../support/tags.ts';

const seeds = Array.from({ length: 500 }, (_, index) => index + 1);
/** The seeds that are not slow. Those above 5 have found a bug. */
const sample = [1, 2, 3, 4, 5, 22, 111, 138, 498];
const sampleMs = 25;
const kinds = ['kill-leader', 'kill-leader', 'kill-follower', 'kill-jupyter', 'kill-daemon', 'move-leader', 'rollout'];

/** An injected fault, and what the simulator knew when it struck. */
interface Truth {
  readonly did: string;
  readonly atMs: number;
  /** Whether it stopped a Jupyter that was serving. */
  readonly isOutage: boolean;
  readonly killed?: { readonly taskId: string; readonly agent: string; readonly hostname: string | undefined };
}

async function simulate(seed: number) {
  const random = new Random(seed);
  const demo = new LiveWorld({ name: 'demo', seed, size: random.pick([3, 5, 7]), speed: 0 });
  const world = demo.simulation;
  const [told, untold] = [followedStore(demo.feed), followedStore(demo.feed, { hasFaults: false })];
  const samples: { atMs: number; isServing: boolean; isLeaderRouted: boolean; hasDaemon: boolean }[] = [];
  const pass = async (forMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < forMs; passedMs += sampleMs) {
      await demo.pass(sampleMs);
      const hasDaemon = world.daemons.actorOf(world.store.inCharge ?? '') !== undefined;
      samples.push({
        atMs: demo.clock.now(),
        isServing: demo.isServing(),
        isLeaderRouted: world.leader === world.store.route.container,
        hasDaemon,
      });
    }
  };
  const strike = (kind: string): readonly Truth[] => {
    const [wasServing, living, { names }, host] = [
      demo.isServing(),
      [...world.containers.living],
      world.store,
      world.store.route.container,
    ];
    const isSettled = world.leader === host && names[0] === host;
    const did = demo.strike(kind);
    const victim = living.find((container) => !world.containers.living.includes(container));
    const index = isSettled ? names.indexOf(victim?.taskId ?? '') : -1;
    const killed = victim && { taskId: victim.taskId, agent: victim.agentId, hostname: index < 0 ? undefined : `demo-${index}` };
    return did === null ? [] : [{ did, atMs: demo.clock.now(), isOutage: wasServing && !demo.isServing(), ...(killed && { killed }) }];
  };
  try {
    demo.begin();
    await demo.pass(10_000);
    const truths: Truth[] = [];
    for (let count = random.int(2, 4); count > 0; count -= 1) {
      truths.push(...strike(random.pick(kinds)));
      await pass(random.pick([0, 0, 25, 300, 1_000, 3_000]));
    }
    do await pass(2_000);
    while (!demo.isHealthy() || incidentsOf(told).at(-1)?.endMs === null);
    return { truths, samples, told, incidents: [...incidentsOf(told)], observed: [...incidentsOf(untold)] };
  } finally {
    demo.end();
    // The simulation never yields to real timers, and a pending one keeps its world in memory.
    await setImmediate();
  }
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

for (const seed of seeds)
  test(`seed ${seed}: every cause, name and downtime is true`, sample.includes(seed) ? {} : slow, async () => {
    const { truths, samples, told, incidents, observed } = await simulate(seed);
    const check = (isTrue: unknown, what: string): void =>
      assert.ok(isTrue, `${what}\n${truths.map(({ atMs, did }) => `${atMs - (truths[0]?.atMs ?? 0)} ms: ${did}`).join('\n')}`);

    for (const [list, isTold] of [
      [incidents, true],
      [observed, false],
    ] as const) {
      const faults = list.flatMap((incident) => incident.faults);
      const outages = list.flatMap((incident) => incident.outages);
      for (const { did, atMs, isOutage, killed } of truths) {
        const [subject = ''] = taskIdsIn(did);
        const isIt = ({ sentence }: { sentence: string }): boolean =>
          isTold ? sentence === did : !sentence.includes('transferring') && sentence.includes(subject);
        if (killed !== undefined) {
          const { taskId, agent, hostname } = killed;
          const fault = faults.findLast(isIt);
          check(fault?.agents[taskId] === agent, `${did} is listed with its agent: ${JSON.stringify(fault)}`);
          check(hostname === undefined || fault?.hostnames[taskId] === hostname, `${taskId} was ${hostname}: ${JSON.stringify(fault)}`);
        }
        const outage = outages.find(({ startMs, downtimeMs }) => startMs + downtimeMs > atMs);
        // Jupyter still serves during a part of a switchover's downtime.
        if (!isOutage || (outage?.startMs ?? Infinity) <= atMs) continue;
        const isSameTask = truths.some(
          (other) =>
            other.did !== did &&
            other.did.includes(subject) &&
            other.atMs <= (outage?.startMs ?? 0) + (isTold ? 0 : (outage?.downtimeMs ?? 0)),
        );
        const isRestart = !isTold && killed === undefined && outage?.cause.sentence === 'Jupyter exited';
        check(
          outage && (isIt(outage.cause) || isRestart || (isSameTask && outage.cause.sentence.includes(subject))),
          `${did} caused ${JSON.stringify(outage)}`,
        );
      }
      for (const { startMs, downtimeMs, cause, daemonWaitMs } of outages) {
        const culprit = truths.findLast(({ did, atMs, killed }) =>
          isTold
            ? did === cause.sentence && atMs === cause.atMs
            : killed && cause.code === 'container.lost' && cause.sentence.includes(killed.taskId),
        );
        check(culprit !== undefined || cause.code !== 'fault', `nobody injected ${cause.sentence} then`);
        check(culprit === undefined || culprit.atMs <= startMs + downtimeMs, `an outage precedes its cause, ${cause.sentence}`);
        check(!/daemon|rolls out/.test(cause.sentence), `${cause.sentence} causes no downtime`);
        const during = samples.filter(({ atMs }) => atMs >= startMs && atMs <= startMs + downtimeMs);
        const unattendedMs = sampleMs * during.filter(({ hasDaemon }) => !hasDaemon).length;
        check(Math.abs(daemonWaitMs - unattendedMs) <= 3 * sampleMs, `waited ${unattendedMs} ms for a daemon, not ${daemonWaitMs} ms`);
      }

      // The downtime is that of a client. It lacks the time until the daemon noticed, and includes serving by a former leader.
      const trueMs = sampleMs * samples.filter(({ isServing }) => !isServing).length;
      const leaderlessMs = sampleMs * samples.filter(({ isServing, isLeaderRouted }) => isServing && !isLeaderRouted).length;
      const shownMs = sum(list.map(({ downtimeMs }) => downtimeMs));
      const unnoticedMs = sum(list.flatMap(({ failovers }) => failovers.map(({ detectionMs }) => detectionMs ?? 0)));
      const toleranceMs = 3 * sampleMs * (1 + outages.length);
      check(
        shownMs <= trueMs + leaderlessMs + toleranceMs && shownMs + unnoticedMs >= trueMs - toleranceMs,
        `${trueMs} ms down, not ${shownMs} ms`,
      );
    }

    for (const incident of incidents) {
      const sentences = (walkthroughOf(told, incident) ?? assert.fail('nothing to watch')).steps.map(({ sentence }) => sentence);
      const count = (pattern: RegExp): number => sentences.filter((sentence) => pattern.test(sentence)).length;
      check(
        count(/^A fault is injected/) === incident.faults.filter(({ code }) => code === 'fault').length,
        `a fault has no step:\n${sentences.join('\n')}`,
      );
      const hasElection = incident.steps.some(({ what }) => what === 'elected');
      check(hasElection || count(/^etcd elects/) === 0, `there was no election:\n${sentences.join('\n')}`);
      check(count(/^The route opens/) === incident.failovers.length, `${incident.failovers.length} failovers:\n${sentences.join('\n')}`);
    }
  });
