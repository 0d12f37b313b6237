// @tags ci
/**
 * Replays every recorded exchange of a real Apache Mesos 1.12 (recordings/mesos) against the embedded master and agent, which run as real
 * processes and suffer the recorded faults.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Cluster } from './mesos/cluster.ts';
import { Comparison, factsOf, tampered } from './mesos/comparison.ts';
import { exactly } from './mesos/comparison-mode.ts';
import { intendedDifferences } from './mesos/intended-differences.ts';
import { readScenario } from './mesos/recordings.ts';
import { startFramework, Replay, type Outcome } from './mesos/replay.ts';
import { faults, life, masters, protobuf, type Scenario } from './mesos/scenarios.ts';
import { reportLine, reportTotal } from './report.ts';

const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }];
const frameworkInfo = (name: string, id: string) => ({
  user: 'root',
  name,
  id: { value: id },
  failover_timeout: 300,
  checkpoint: true,
  roles: ['*'],
  capabilities,
});

interface ReplayResult {
  /** Whether the replay finished without a difference. */
  readonly isEqual: boolean;
  readonly cluster: Cluster;
  readonly comparison: Comparison;
  readonly outcomes: readonly Outcome[];
}

/** Replays scenarios on a cluster. If one aborts, the remaining exchanges have no outcome. */
async function play(cluster: Cluster, scenarios: readonly Scenario[]): Promise<ReplayResult> {
  const comparison = new Comparison();
  const replay = new Replay({ url: () => cluster.url, cluster, comparison, mode: exactly });
  let isComplete = true;
  try {
    for (const scenario of scenarios) await replay.run(scenario);
  } catch (error) {
    isComplete = false;
    process.stdout.write(`${error instanceof Error ? error.message : String(error)}\n`);
  }
  const isEqual = isComplete && replay.outcomes.every(({ verdict }) => verdict.differences.length === 0);
  return { isEqual, cluster, comparison, outcomes: replay.outcomes };
}

const maxAttempts = 3;

/**
 * A master makes offers every second, so the order of events matches only if this client is as fast as the recorder was. A busy machine may
 * prevent that, whereas a real difference shows in every attempt.
 */
async function withRetries(playOnce: () => Promise<ReplayResult>): Promise<ReplayResult> {
  for (let attempt = 1; ; attempt += 1) {
    const played = await playOnce();
    if (played.isEqual || attempt === maxAttempts) return played;
    process.stdout.write(`not as recorded: ${played.outcomes.flatMap(({ verdict }) => verdict.differences)[0] ?? 'the replay aborted'}\n`);
    await played.cluster.end();
  }
}

/** The recorded operator responses include an earlier framework, which had failed over and been torn down. */
async function playLife(): Promise<ReplayResult> {
  const cluster = await Cluster.start();
  await (
    await startFramework(
      cluster.url,
      frameworkInfo('masters', '3ad2beac-4eb5-4e47-93de-d6c795a59f65-0002'),
      { id: 'survivor', name: 't' },
      true,
    )
  ).teardown();
  return play(cluster, [protobuf, life]);
}

/** In this recording, another framework's task was running. */
async function playFaults(): Promise<ReplayResult> {
  // The timeout must exceed the time that a restart of the agent takes.
  const cluster = await Cluster.start({ agentLostAfterMs: 15_000 });
  const other = await startFramework(cluster.url, frameworkInfo('other', 'other-0000'), { id: 'other', name: 't' }, false);
  try {
    return await play(cluster, [faults]);
  } finally {
    await other.teardown();
  }
}

async function playMasters(): Promise<ReplayResult> {
  return play(await Cluster.start({ masters: 3 }), [masters]);
}

describe('the embedded Mesos responds like the recorded one', () => {
  const exchanges = ['protobuf', 'life', 'faults', 'masters'].flatMap((scenario) => readScenario(scenario));
  const played: ReplayResult[] = [];
  let equal = 0;

  before(async () => {
    played.push(...(await Promise.all([playLife, playFaults, playMasters].map(withRetries))));
  });
  after(() => Promise.all(played.map(({ cluster }) => cluster.end())));

  for (const { name } of exchanges) {
    test(name, () => {
      const outcome = played.flatMap(({ outcomes }) => outcomes).find((done) => done.name === name);
      assert.ok(outcome !== undefined, 'not replayed, because an earlier event did not arrive');
      reportLine(name, outcome.verdict, intendedDifferences[name]?.what);
      assert.deepEqual(outcome.verdict.differences, []);
      equal += 1;
    });
  }

  test('every recorded exchange was replayed', () => {
    reportTotal(
      `${equal} of ${exchanges.length} exchanges of Mesos, ` +
        `${Object.keys(intendedDifferences).length} of them with an intended difference: ${Object.keys(intendedDifferences).join(', ')}`,
    );
    assert.equal(exchanges.length, 104);
    assert.equal(equal, 104);
  });

  test('/frameworks, /slaves, /tasks and the metrics agree with /state', async () => {
    const { url } = (played.find(({ outcomes }) => outcomes.some(({ name }) => name.startsWith('life/'))) as ReplayResult).cluster;
    const get = async (path: string): Promise<Record<string, unknown>> =>
      (await fetch(`${url}${path}`)).json() as Promise<Record<string, unknown>>;
    const state = await get('/master/state');
    const { frameworks, completed_frameworks: completed, unregistered_frameworks: unregistered, slaves } = state;
    assert.deepEqual(await get('/frameworks'), { frameworks, completed_frameworks: completed, unregistered_frameworks: unregistered });
    const ids = (list: unknown): readonly string[] => (list as readonly { id: string }[]).map(({ id }) => id);
    assert.deepEqual(ids((await get('/slaves'))['slaves']), ids(slaves));
    const completedTasks = (completed as readonly { completed_tasks: readonly { id: string; state: string }[] }[]).flatMap(
      ({ completed_tasks: tasks }) => tasks,
    );
    assert.deepEqual(ids((await get('/tasks.json'))['tasks']).toSorted(), ids(completedTasks).toSorted());
    const metrics = await get('/metrics/snapshot');
    assert.deepEqual(
      [
        'master/elected',
        'master/slaves_active',
        'master/tasks_running',
        'master/cpus_used',
        'master/cpus_total',
        'master/tasks_killed',
        'master/tasks_finished',
      ].map((name) => metrics[name]),
      [1, 1, 0, 0, 2, completedTasks.filter(({ state: ended }) => ended === 'TASK_KILLED').length, 1],
    );
  });

  test('changing any value of a recording fails its exchange', () => {
    let tried = 0;
    for (const { comparison, outcomes } of played) {
      for (const { name, recorded, observed } of outcomes) {
        for (const [where, changed] of tampered(recorded)) {
          tried += 1;
          assert.notDeepEqual(comparison.copy().compare(changed, observed).differences, [], `unnoticed: ${name}${where}`);
        }
      }
    }
    assert.ok(tried > 4_000, `${tried}`);
  });

  test('changing any byte of a recorded error message fails its exchange', () => {
    let tried = 0;
    for (const { name, response } of exchanges.filter(
      (exchange) => exchange.response.headers['content-type']?.startsWith('text/plain') === true,
    )) {
      const { comparison } = played.find(({ outcomes }) => outcomes.some((done) => done.name === name)) as ReplayResult;
      const { observed } = played.flatMap(({ outcomes }) => outcomes).find((done) => done.name === name) as Outcome;
      for (let at = 0; at < response.body.length; at += 1) {
        const body = Buffer.from(response.body);
        body[at] = (body[at] ?? 0) ^ 1;
        tried += 1;
        assert.notDeepEqual(
          comparison.copy().compare(factsOf({ ...response, body }), observed).differences,
          [],
          `unnoticed: ${name}, byte ${at}`,
        );
      }
    }
    assert.ok(tried > 1_000, `${tried}`);
  });

  test('the intended differences match the documentation', () => {
    const text = readFileSync(join(import.meta.dirname, '../../src/stand-ins/README.md'), 'utf8');
    assert.deepEqual(
      [...text.matchAll(/^\| (\w+\/\d\d-[a-z_-]+)/gm)].map(([, name]) => name),
      Object.keys(intendedDifferences),
    );
  });
});
