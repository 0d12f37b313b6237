/** The model of the statechart that takes and restores snapshots of etcd. */
import assert from 'node:assert/strict';
import { snapshotsMachine } from '../../../src/machines/etcd/snapshots.machine.ts';
import type { ReachableNode } from '../../../src/domain/mesos/observations.ts';
import type { Snapshot } from '../../../src/domain/etcd/snapshots.ts';
import { describeStatechart } from './statechart.ts';

const a: ReachableNode = { taskId: 'a', address: '10.0.0.1' };
const kept: readonly Snapshot[] = [{ file: 'one.db', revision: '7', takenAt: '2026-12-18T18:39:12Z', bytes: 20_480, isFormer: false }];

describeStatechart(snapshotsMachine, {
  inputs: [undefined],
  events: () => [
    { type: 'nodes.changed', nodes: [] },
    { type: 'nodes.changed', nodes: [a] },
    { type: 'etcd.identified', clusterId: 'another', leader: 'a' },
    { type: 'etcd.observed', healthy: ['a'], voters: ['a'], isSeeding: false },
    { type: 'etcd.observed', healthy: [], voters: [], isSeeding: true },
    { type: 'etcd.snapshot' },
    { type: 'etcd.restore', file: 'one.db' },
  ],
  answers: {
    listSnapshots: () => [null, 60_000].map((ageMs) => ({ kept, ageMs })),
    saveSnapshot: () => [kept],
    restoreSnapshot: () => [undefined],
  },
  shape: (context: unknown) => context,
  silent: {
    'snapshots.listing after snapshotMs': 'that the storage does not answer is told by the statechart that probes it',
    'snapshots.listing when listSnapshots fails': 'that the storage does not answer is told by the statechart that probes it',
  },
  rests: ['awaitingContainers'],
  laws: {
    'a snapshot counts as the first, which prunes nothing, only if the leader lists none of its etcd cluster': () => {
      let hasNone = false;
      return ({ move, answered, started, from }) => {
        if (move?.kind === 'answer' && answered?.slot === 'saveSnapshot') hasNone = false;
        if (move?.kind === 'answer' && answered?.slot === 'listSnapshots')
          hasNone = (move.output as { ageMs: number | null }).ageMs === null && (from.context as { listedFor: string }).listedFor !== '';
        for (const { slot, input } of started) if (slot === 'saveSnapshot') assert.partialDeepStrictEqual(input, { isFirst: hasNone });
      };
    },
    "restores only on an operator's command, once, and after taking a snapshot of the current data": () => {
      let ordered = 0;
      return ({ move, started, answered }) => {
        if (move?.kind === 'event' && move.event.type === 'etcd.restore') ordered += 1;
        for (const { slot, input } of started) {
          if (slot !== 'restoreSnapshot') continue;
          assert.deepEqual([answered?.slot, answered?.state], ['saveSnapshot', 'done']);
          assert.partialDeepStrictEqual(answered?.input, { isUndo: true });
          assert.equal((input as { file: string }).file, 'one.db');
          assert.ok(ordered-- > 0);
        }
      };
    },
    'a command that arrives while it is busy is started before it rests': () => {
      let isPending = false;
      return ({ move, started, to }) => {
        if (move?.kind === 'event' && ['etcd.snapshot', 'etcd.restore'].includes(move.event.type)) isPending = true;
        if (started.some(({ slot }) => slot === 'saveSnapshot')) isPending = false;
        assert.ok(!(isPending && to.matches('upToDate')));
      };
    },
  },
});
