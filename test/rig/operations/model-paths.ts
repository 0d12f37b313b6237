/**
 * Paths that the models take, taken by the daemon on the real rig: the same transitions in the same order, as the inspector
 * recorded them, when a follower is killed and when the leadership moves.
 */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { AnyStateMachine } from 'xstate';
import { Outside } from '../../../src/adapters/outside.ts';
import { readCluster } from '../../../src/cli/cluster-files.ts';
import { closing, opening, type Exposure } from '../../../src/domain/exposure.ts';
import type { FeedEvent, KeyFrame, TakenTransition } from '#inspector/feed-format.ts';
import { containerMachine } from '../../../src/machines/container.machine.ts';
import { gatewayMachine } from '../../../src/machines/gateway.machine.ts';
import { Run, nameTransitions, type Move } from '#model-tests';
import { healthy, name, regent } from './cluster.ts';

/** The transitions of the last moves, on a live machine with held actors. */
function modelled(machine: AnyStateMachine, input: unknown, lead: readonly Move[], path: readonly Move[]): readonly string[] {
  const run = new Run(machine, input);
  for (const move of lead) run.make(move);
  return path.flatMap((move) => run.make(move).taken);
}

const event = (type: string, more: object = {}): Move => ({ kind: 'event', event: { type, ...more } });
const answer = (id: string, output?: unknown): Move => ({ kind: 'answer', id, output });
const news = (taskId: string, phase: string): Move =>
  event('task.changed', { news: { taskId, phase, why: phase, address: '10.0.0.1', containerId: 'C' } });

/** From a follower that ends to one that follows in its place. */
function replacement(): readonly string[] {
  const offer = { offerId: 'O', agentId: 'A', hostname: 'a', cpusMillis: 1, memMillis: 1, attributes: {} };
  const joining = [
    answer('provision', { hostKeyFingerprint: 'SHA256:1' }),
    answer('recordPinned'),
    event('etcd.start', { initialCluster: '', initialClusterState: 'existing' }),
    answer('recordStart'),
    answer('startEtcd'),
    event('member.joined'),
  ];
  const launch = (taskId: string): readonly Move[] => [
    event('offer.assigned', { offer }),
    answer('recordIntent'),
    answer('launch'),
    news(taskId, 'running'),
    ...joining,
  ];
  return modelled(
    containerMachine,
    { clusterName: 'c', slot: 0, adopt: null, generation: '1', replaces: null, keepsJupyter: false },
    launch('c-s0-g1-i1'),
    [news('c-s0-g1-i1', 'ended'), answer('cleanUp'), ...launch('c-s0-g1-i2')],
  );
}

/** From a Jupyter that is exposed on one leader to one on the next. */
function move(): readonly string[] {
  const open: Exposure = { epoch: 7, container: 'a', address: '10.0.0.1', port: 8888 };
  const closed = closing(open, true);
  const next = opening(closed, { container: 'b', address: '10.0.0.2', port: 8888 });
  return modelled(
    gatewayMachine,
    { exposure: open },
    [],
    [
      event('leader.changed', { leader: { taskId: 'b', address: '10.0.0.2' } }),
      answer('closeExposure', closed),
      answer('gatewaysDrain'),
      answer('gatewaysFollow'),
      answer('stopJupyter', 'ended'),
      answer('giveRight', null),
      answer('startJupyter'),
      answer('openExposure', next),
      answer('lookAtJupyter', 'answers'),
    ],
  );
}

/** What each actor took after a moment, by its id. */
class Inspector {
  readonly #url: URL;

  constructor(url: string) {
    this.#url = new URL(url);
  }

  async #lines(query: string): Promise<readonly unknown[]> {
    const server = new Outside(this.#url.host, readCluster(name).settings['tls-cert']);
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

/** Names of transitions as the models have them; fails where the daemon took one that no model knows. */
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

/** Whether one list goes through the other in its order; what comes between does not matter. */
function goesThrough(path: readonly string[], all: readonly string[]): boolean {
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

  test('a follower that is killed is replaced transition by transition as in the model', async () => {
    const since = await inspector.now();
    await regent('chaos', 'kill-follower', '--json');
    const taken = await inspector.takenSince(since);
    const path = replacement();
    assert.ok(path.length >= 12);
    const containers = [...taken].filter(([id]) => /^container-\d+$/.test(id)).map(([, list]) => named(containerMachine, list));
    assert.equal(
      containers.filter((list) => goesThrough(path, list)).length,
      1,
      `wanted: ${path.join('; ')}\nseen: ${containers.map((list) => list.join('; ')).join('\n')}`,
    );
  });

  test('Jupyter follows a moved leadership transition by transition as in the model', async () => {
    const since = await inspector.now();
    await regent('chaos', 'move-leader', '--json');
    const seen = named(gatewayMachine, (await inspector.takenSince(since)).get('gateway') ?? []);
    const path = move();
    assert.ok(path.length >= 7);
    // What comes about side by side ends in any order.
    const lanes = Map.groupBy(path, (step) => /^gateway\.ending\.\w+/.exec(step)?.[0]);
    assert.equal(lanes.size, 5);
    for (const lane of lanes.values()) assert.ok(goesThrough(lane, seen), `wanted: ${lane.join('; ')}\nseen: ${seen.join('; ')}`);
  });
}
