/** The model of the storage statechart. */
import assert from 'node:assert/strict';
import { storageMachine } from '../../../src/machines/storage/storage.machine.ts';
import type { ReachableNode } from '../../../src/domain/mesos/observations.ts';
import { describeStatechart } from './statechart.ts';

const a: ReachableNode = { taskId: 'a', address: '10.0.0.1' };
const b: ReachableNode = { taskId: 'b', address: '10.0.0.2' };

describeStatechart(storageMachine, {
  inputs: [undefined],
  events: () => [
    { type: 'nodes.changed', nodes: [] },
    { type: 'nodes.changed', nodes: [a] },
    { type: 'nodes.changed', nodes: [a, b] },
  ],
  answers: { probeStorage: () => ['available', 'unreachable'] },
  shape: ({ nodes, turn, probed }: { nodes: readonly unknown[]; turn: number; probed: string }) => [nodes.length, turn % 2, probed],
  silent: {
    'storage.probing.awaitingResult after storageProbeMs (2)': 'the container that was asked has been given up, which says nothing of the storage',
  },
  rests: ['awaitingContainers'],
  laws: {
    'probes the containers in turn, but the same one again after a storage failure': () => {
      let known: readonly ReachableNode[] = [];
      let turn = 0;
      return ({ move, started, told }) => {
        if (move?.kind === 'event') known = move.event['nodes'] as readonly ReachableNode[];
        if (told.some((event) => event['available'] === false)) turn -= 1;
        for (const { input } of started) {
          const { node } = input as { node: ReachableNode };
          assert.deepEqual(node, known[turn % known.length]);
          turn += 1;
        }
      };
    },
    'reports available after a successful probe, the reason after a failed one, and nothing if the container is unreachable':
      () =>
      ({ answered, from, move, told, taken }) => {
        const isLate = move?.kind === 'wait' && taken.some((name) => name.includes('awaitingResult'));
        const { nodes, probed } = from.context as { nodes: readonly ReachableNode[]; probed: string };
        const isUnseen = isLate ? !nodes.some(({ taskId }) => taskId === probed) : move?.kind === 'answer' && move.output === 'unreachable';
        if ((answered === null && !isLate) || isUnseen) return assert.deepEqual(told, []);
        const [first] = told;
        assert.equal(first?.['available'], answered?.state === 'done');
        assert.equal(first?.['why'] !== '', answered?.state !== 'done');
      },
  },
});
