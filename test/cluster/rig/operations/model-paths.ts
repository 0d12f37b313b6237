/**
 * Walks failover paths of the models on a real cluster. The test injects the fault of a path; Mesos, etcd and the containers make its
 * other moves. After each move, the daemon's inspector must have recorded the model's transitions.
 */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { AnyStateMachine } from 'xstate';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { closing, opening, type JupyterRoute } from '../../../../src/domain/jupyter/jupyter-route.ts';
import type { FeedEvent, KeyFrame, TakenTransition } from '#inspector/feed-format.ts';
import { containerMachine } from '../../../../src/machines/containers/container.machine.ts';
import { failoverMachine } from '../../../../src/machines/failover/failover.machine.ts';
import { drivePath, nameTransitions, Run, shortestPath, type Move, type Path, type PathOptions, type Step } from '#model-tests';
import { until } from '../../../support/deadline.ts';
import { healthy, name, regent } from '../test-cluster.ts';
import { slow } from '../../../support/tags.ts';

/** The transitions of the last moves, on a live machine with held actors. */
function modelled(machine: AnyStateMachine, input: unknown, lead: readonly Move[], path: readonly Move[]): readonly string[] {
  const run = new Run(machine, input);
  for (const move of lead) run.make(move);
  return path.flatMap((move) => run.make(move).taken);
}

const event = (type: string, more: object = {}): Move => ({ kind: 'event', event: { type, ...more } });
const answer = (id: string, output?: unknown): Move => ({ kind: 'answer', id, output });

const follower = { alive: { member: 'follower' } };
const leader = (state: string): object => ({ alive: { member: { leader: state } } });
const hosting = leader('hostingJupyter');

/** The chart accepts these events earlier too, but a healthy cluster sends them in these states. */
const inOrder: readonly (readonly [state: object, types: readonly string[]])[] = [
  [{ alive: { joiningEtcd: 'catchingUp' } }, ['member.joined']],
  [follower, ['leader.gained']],
  [leader('promoting'), ['jupyter.exposed']],
  [hosting, ['leader.lost']],
  [leader('demoting'), ['jupyter.withdrawn']],
];

/** The events and actor results that occur if nothing but the container fails. */
const environment: PathOptions = {
  inputs: [{ clusterName: 'c', slot: 0, adopt: null, generation: '1', replaces: null, keepsJupyter: false }],
  events: ({ snapshot }) => [
    { type: 'offer.assigned', offer: { offerId: 'O', agentId: 'A', hostname: 'a', cpusMillis: 1, memMillis: 1, attributes: {} } },
    ...['running', 'ended'].map((phase) => ({
      type: 'task.changed',
      news: { taskId: snapshot.context.taskId, phase, why: phase, address: '10.0.0.1', containerId: 'C' },
    })),
    { type: 'etcd.start', initialCluster: '', initialClusterState: 'existing' },
    ...inOrder.flatMap(([state, types]) => (snapshot.matches(state as never) ? types.map((type) => ({ type })) : [])),
  ],
  answers: { provision: [{ hostKeyFingerprint: 'SHA256:1' }], nodeWatch: [] },
  failures: { nodeWatch: [] },
};

/** The steps of the shortest path from the first state through the others. */
function containerPath(first: unknown, ...others: readonly unknown[]): Pick<Path, 'steps'> {
  const to = (state: unknown, from?: Path): Path =>
    shortestPath<AnyStateMachine>(containerMachine, (step) => step.to.matches(state as never), { ...environment, ...(from && { from }) });
  const lead = to(first);
  return { steps: others.reduce((from: Path, state) => to(state, from), lead).steps.slice(lead.steps.length) };
}

/** The failover chart's transitions when Jupyter moves to the next leader. */
function move(): readonly string[] {
  const open: JupyterRoute = { epoch: 7, container: 'a', address: '10.0.0.1', port: 8888 };
  const closed = closing(open, true);
  const next = opening(closed, { container: 'b', address: '10.0.0.2', port: 8888 });
  return modelled(
    failoverMachine,
    { route: open },
    [],
    [
      event('leader.changed', { leader: { taskId: 'b', address: '10.0.0.2' } }),
      answer('closeRoute', closed),
      answer('awaitDrain'),
      answer('awaitGateways'),
      answer('stopJupyter', 'stopped'),
      answer('grantLease', null),
      answer('startJupyter'),
      answer('openRoute', next),
      answer('probeJupyter', 'responsive'),
    ],
  );
}

/** Reads the transitions that each actor has taken from the daemon's recording. */
class Inspector {
  readonly #url: URL;

  constructor(url: string) {
    this.#url = new URL(url);
  }

  async #lines(query: string): Promise<readonly unknown[]> {
    const server = new GatewayClient(this.#url.host, readClusterFiles(name).settings['tls-cert']);
    const response = await server.ask(`/recording${query}`, {
      headers: { authorization: `Bearer ${this.#url.searchParams.get('token') ?? ''}` },
    });
    assert.equal(response.status, 200);
    return (await response.text().finally(() => void server.close()))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown);
  }

  async now(): Promise<number> {
    const [header] = await this.#lines('');
    return (header as { toSeq: number }).toSeq;
  }

  async takenSince(seq: number): Promise<ReadonlyMap<string, readonly TakenTransition[]>> {
    const lines = await this.#lines(`?from=${seq}`);
    const frame = lines.find((line): line is KeyFrame => (line as { type: string }).type === 'frame') ?? assert.fail('no frame');
    const names = new Map(frame.actors.map((actor) => [actor.sessionId, actor.name]));
    const taken = new Map<string, TakenTransition[]>();
    for (const line of lines as readonly FeedEvent[]) {
      if (line.type === '@xstate.actor') names.set(line.sessionId, line.name);
      if (line.type !== '@xstate.snapshot') continue;
      const id = names.get(line.sessionId) ?? line.sessionId;
      taken.set(id, [...(taken.get(id) ?? []), ...(line.taken ?? [])]);
    }
    return taken;
  }
}

/** The models' names for these transitions. Fails if the daemon took a transition that no model has. */
function named(machine: AnyStateMachine, taken: readonly TakenTransition[]): readonly string[] {
  const places = new Map<string, string>();
  const counts = new Map<string, number>();
  for (const [{ source, eventType }, sentence] of nameTransitions(machine)) {
    const key = `${source.id}|${eventType}`;
    const index = counts.get(key) ?? 0;
    counts.set(key, index + 1);
    places.set(`${key}|${index}`, sentence);
  }
  return taken.map(
    ({ source, event: type, index }) =>
      places.get(`${source}|${type}|${index}`) ?? assert.fail(`no model knows ${source} ${type} ${index}`),
  );
}

/** Whether `path` is a subsequence of `all`. */
function isSubsequence(path: readonly string[], all: readonly string[]): boolean {
  let place = 0;
  for (const one of all) if (one === path[place]) place += 1;
  return place === path.length;
}

export function modelPathTests(): void {
  let inspector: Inspector;

  before(async () => {
    await healthy();
    inspector = new Inspector((JSON.parse(await regent('inspect', '--json')) as { url: string }).url);
  });

  /** Walks the paths side by side, each on one container actor. The fault is the first move of all of them. */
  async function walk(fault: string, ...paths: readonly Pick<Path, 'steps'>[]): Promise<ReadonlyMap<string, readonly TakenTransition[]>> {
    const since = await inspector.now();
    let taken: ReadonlyMap<string, readonly TakenTransition[]> = new Map();
    let injected: Promise<unknown> | undefined;
    const inject = (): Promise<unknown> => (injected ??= regent('chaos', fault, '--json'));
    const containers = (): readonly (readonly string[])[] =>
      [...taken].filter(([id]) => /^container-\d+$/.test(id)).map(([, list]) => named(containerMachine, list));
    for (const path of paths) {
      const expected: string[] = [];
      const matching = (): number => containers().filter((list) => isSubsequence(expected, list)).length;
      const isTaken = async (): Promise<true | null> => {
        if (matching() === 0) taken = await inspector.takenSince(since);
        return matching() > 0 || null;
      };
      const check = async (step: Step): Promise<void> => {
        expected.push(...step.taken);
        await until(`a container takes ${step.taken.join('; ')}`, isTaken, 30_000, 500).catch((cause: unknown) => {
          throw new Error(`no container took ${expected.join('; ')}\nseen: ${containers().join('\n')}`, { cause });
        });
      };
      await drivePath(path, { event: inject, answer: () => {}, check });
      assert.ok(expected.length >= 2);
    }
    return inspector.takenSince(since);
  }

  test('a killed follower is replaced as in the model', slow, async () => {
    await walk('kill-follower', containerPath(follower, 'awaitingOffer', follower));
  });

  test('a killed leader is replaced, and a follower takes over Jupyter, as in the model', async () => {
    await walk('kill-leader', containerPath(hosting, 'awaitingOffer', follower), containerPath(follower, hosting));
  });

  test('when the leadership moves, both containers and the failover follow the model', async () => {
    const taken = await walk('move-leader', containerPath(hosting, follower), containerPath(follower, hosting));
    const seen = named(failoverMachine, taken.get('failover') ?? []);
    const path = move();
    assert.ok(path.length >= 7);
    // Parallel regions finish in any order.
    const lanes = Map.groupBy(path, (step) => /^failover\.fencingOldJupyter\.\w+/.exec(step)?.[0]);
    assert.equal(lanes.size, 5);
    for (const lane of lanes.values()) assert.ok(isSubsequence(lane, seen), `wanted: ${lane.join('; ')}\nseen: ${seen.join('; ')}`);
  });
}
