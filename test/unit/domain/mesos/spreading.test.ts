import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import type { ContainerReport, ContainerReports } from '../../../../src/domain/containers/container-reports.ts';
import type { PlacementOffer } from '../../../../src/domain/mesos/placement.ts';
import { hasSharedAgent, loadOf, nextMove } from '../../../../src/domain/mesos/spreading.ts';
import { law } from '../../../support/laws.ts';

const agents = ['agent0', 'agent1', 'agent2', 'agent3'];
const on = (...places: readonly number[]): ContainerReports =>
  Object.fromEntries(
    places.map((place, slot): [number, ContainerReport] => [
      slot,
      {
        slot,
        taskId: `c-${slot}`,
        phase: 'member',
        agentId: agents[place] ?? null,
        hostname: agents[place] ?? null,
        address: null,
        containerId: null,
        replaces: null,
        etcdStarted: true,
        why: '',
      },
    ]),
  );
const offersOf = (...places: readonly number[]): readonly PlacementOffer[] =>
  places.map((place) => {
    const agentId = agents[place] ?? '';
    return { offerId: `offer of ${agentId}`, agentId, hostname: agentId, cpusMillis: 1, memMillis: 1, attributes: {} };
  });

describe('rebalancing', () => {
  test('moves a follower from an agent with two containers to one with none', () => {
    const move = nextMove(on(1, 1, 0), offersOf(0, 1, 2), 'c-0');
    assert.deepEqual([move?.container.taskId, move?.to], ['c-1', 'agent2']);
  });

  test('prefers the container whose removal costs least, and takes one that has not answered last', () => {
    const moved = (costs: Record<string, number>) => nextMove(on(0, 1, 1), offersOf(2), 'c-0', costs)?.container.taskId;
    assert.deepEqual([moved({ 'c-1': 2, 'c-2': 1 }), moved({ 'c-1': 0, 'c-2': 1 }), moved({ 'c-2': 2 })], ['c-2', 'c-1', 'c-2']);
  });

  test('restores fault tolerance only if one agent holds too many members, and enough agents exist', () => {
    const restores = (places: readonly number[], offered: number) => nextMove(on(...places), offersOf(offered), null)?.restoresTolerance;
    assert.deepEqual([restores([0, 1, 1], 2), restores([0, 0, 0, 0, 1], 2)], [true, true]);
    assert.deepEqual([restores([0, 0, 1, 1, 2], 3), restores([0, 0, 0], 1)], [false, false]);
  });

  test('moves nothing if that would not improve the balance, or if there are no offers', () => {
    assert.equal(nextMove(on(1, 1, 0), offersOf(0), null), null);
    assert.equal(nextMove(on(1, 1, 0), [], null), null);
    assert.ok(hasSharedAgent(on(1, 1, 0)) && !hasSharedAgent(on(0, 1, 2)));
  });

  law(
    'terminates with loads that differ by at most one if every agent has room, and never moves the leader',
    fc.property(fc.array(fc.nat(3), { minLength: 3, maxLength: 9 }), (places) => {
      let now = places;
      for (let moves = 0; ; moves += 1) {
        assert.ok(moves <= places.length, 'each container moves at most once');
        const move = nextMove(on(...now), offersOf(0, 1, 2, 3), 'c-0');
        if (move === null) break;
        now = now.with(move.container.slot, agents.indexOf(move.to));
      }
      const counts = agents.map((agent) => loadOf(on(...now))[agent] ?? 0);
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, counts.join());
      assert.equal(now[0], places[0]);
    }),
  );
});
