/** Probes whether the share can be written and read, through each container in turn. */
import { assign, sendParent, setup } from 'xstate';
import { delaysOf } from '../shared/delays.ts';
import { required } from '../shared/params.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';
import type { ReachableNode, StorageProbeResult } from '../../domain/mesos/observations.ts';
import type { ClusterToStorage, StorageToCluster } from '../shared/events.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';

interface StorageContext {
  nodes: readonly ReachableNode[];
  /** The round-robin counter that selects the container to probe. */
  turn: number;
  /** The task id of the container being probed. */
  probed: string;
}

export const storageMachine = setup({
  types: { context: {} as StorageContext, events: {} as ClusterToStorage, meta: {} as StateMeta },
  actors: { probeStorage: promiseSlot<StorageProbeResult, { node: ReachableNode }>('probeStorage') },
  actions: {
    noteNodes: assign(({ event }) => ({ nodes: event.nodes })),
    noteProbedNode: assign({ probed: ({ context }) => nodeToProbe(context).taskId }),
    nextTurn: assign({ turn: ({ context }) => context.turn + 1 }),
    notify: sendParent((_, params: StorageToCluster): StorageToCluster => params),
  },
  guards: {
    hasNodes: ({ context }) => context.nodes.length > 0,
    isProbedNodePresent: ({ context }) => context.nodes.some(({ taskId }) => taskId === context.probed),
  },
  delays: delaysOf('storageProbeRetryMs', 'storageProbeEveryMs', 'storageProbeMs'),
}).createMachine({
  id: 'storage',
  context: { nodes: [], turn: 0, probed: '' },
  initial: 'awaitingContainers',
  on: { 'nodes.changed': { actions: 'noteNodes' } },
  states: {
    awaitingContainers: { meta: stable({ tone: 'idle' }), on: { 'nodes.changed': { target: 'probing', actions: 'noteNodes' } } },
    probing: {
      meta: waiting('a read and write probe of the shared storage', advice.storage),
      initial: 'deciding',
      states: {
        deciding: { always: [{ guard: 'hasNodes', target: 'awaitingResult' }, { target: '#storage.awaitingContainers' }] },
        awaitingResult: {
          entry: 'noteProbedNode',
          invoke: {
            id: 'probeStorage',
            src: 'probeStorage',
            input: ({ context }) => ({ node: nodeToProbe(context) }),
            onDone: [
              { guard: ({ event }) => event.output === 'available', target: '#storage.available', actions: 'nextTurn' },
              { target: '#storage.containerUnreachable', actions: 'nextTurn' },
            ],
            onError: {
              target: '#storage.unavailable',
              actions: [
                { type: 'notify', params: ({ event }) => ({ type: 'storage.changed', available: false, why: reasonOf(event.error) }) },
              ],
            },
          },
          after: {
            storageProbeMs: [
              {
                guard: 'isProbedNodePresent',
                target: '#storage.unavailable',
                actions: { type: 'notify', params: { type: 'storage.changed', available: false, why: 'it does not answer in time' } },
              },
              // The container was removed during the probe, so the timeout says nothing about the storage.
              { target: '#storage.containerUnreachable', actions: 'nextTurn' },
            ],
          },
        },
      },
    },
    available: {
      meta: stable(),
      entry: { type: 'notify', params: { type: 'storage.changed', available: true, why: '' } },
      after: { storageProbeEveryMs: 'probing' },
    },
    containerUnreachable: {
      meta: waiting('another container to probe the shared storage', advice.container),
      description: 'The probed container is unresponsive, so another one is tried.',
      after: { storageProbeRetryMs: 'probing' },
    },
    unavailable: {
      meta: waiting('the shared storage to become writable', advice.storage, { tone: 'bad' }),
      description: 'Probes the same container again, so that the status does not flap.',
      after: { storageProbeRetryMs: 'probing' },
    },
  },
});

function nodeToProbe({ nodes, turn }: StorageContext): ReachableNode {
  return required(nodes[turn % nodes.length], 'a container to probe');
}
