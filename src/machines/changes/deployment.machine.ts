/**
 * Converges the servers to cluster.yaml. A change of the host list has several stages, and each stage applies the parts in order. The chart
 * stores nothing: after an interruption it starts again, and plans from the record on the hosts.
 *
 * A cluster whose share is on GlusterFS is stopped first, and its files are copied before the parts that use them are applied.
 */
import { assign, setup } from 'xstate';
import { delaysOf } from '../shared/delays.ts';
import { stable, waiting, type StateMeta } from '../shared/labels.ts';
import { promiseSlot } from '../shared/slots.ts';

const seeSsh = 'Check that `ssh` reaches every host.';
const seeJournal = "Read the journal of the part's units on the named host.";

/** The passes of each stage. A pass is the name of a part, or `null` for all parts, host by host. */
export type Outline = readonly (readonly (string | null)[])[];

export interface Course {
  readonly outline: Outline;
  readonly stopsCluster: boolean;
  /** The pass after which the files move; `null` if they stay. */
  readonly movesFilesAfter: string | null;
}

export interface Position {
  readonly stage: number;
  readonly part: string | null;
  /** The index of the host to restart next; 0 if there is none. */
  readonly host: number;
}

interface Context extends Course {
  readonly stage: number;
  readonly pass: number;
  /** The hosts that the pass has yet to restart. */
  readonly queue: readonly number[];
}

const position = ({ context: { outline, stage, pass, queue } }: { readonly context: Context }): Position => ({
  stage,
  part: outline[stage]?.[pass] ?? null,
  host: queue[0] ?? 0,
});

const failed = '#deployment.failed';
const step = { input: position, onError: failed };
const shortDeadline = { deployStepMs: failed };
const longDeadline = { deployTransferMs: failed };

export const deploymentMachine = setup({
  types: { context: {} as Context, meta: {} as StateMeta, tags: {} as 'deployed' | 'failed' },
  actors: {
    makePlan: promiseSlot<Course, Position>('makePlan'),
    approvePlan: promiseSlot<boolean, Position>('approvePlan'),
    lockHosts: promiseSlot<void, Position>('lockHosts'),
    uploadToHosts: promiseSlot<void, Position>('uploadToHosts'),
    findUsers: promiseSlot<boolean, Position>('findUsers'),
    resumeService: promiseSlot<void, Position>('resumeService'),
    awaitWork: promiseSlot<void, Position>('awaitWork'),
    suspendService: promiseSlot<void, Position>('suspendService'),
    saveState: promiseSlot<{ readonly hasWork: boolean }, Position>('saveState'),
    stopCluster: promiseSlot<void, Position>('stopCluster'),
    vacateHosts: promiseSlot<void, Position>('vacateHosts'),
    recordStage: promiseSlot<void, Position>('recordStage'),
    retireHosts: promiseSlot<void, Position>('retireHosts'),
    startPass: promiseSlot<readonly number[], Position>('startPass'),
    awaitOthers: promiseSlot<void, Position>('awaitOthers'),
    restartHost: promiseSlot<void, Position>('restartHost'),
    finishPass: promiseSlot<void, Position>('finishPass'),
    copyFiles: promiseSlot<void, Position>('copyFiles'),
    compareFiles: promiseSlot<void, Position>('compareFiles'),
    recordMove: promiseSlot<void, Position>('recordMove'),
    awaitJupyter: promiseSlot<void, Position>('awaitJupyter'),
  },
  guards: {
    isApproved: (_, answer: boolean) => answer,
    stopsCluster: ({ context }) => context.stopsCluster,
    mayHaveUsers: (_, answer: boolean) => answer,
    hasWork: (_, hasWork: boolean) => hasWork,
    movesFilesNow: ({ context }) =>
      context.stage === 0 && context.movesFilesAfter !== null && position({ context }).part === context.movesFilesAfter,
    hasHostToRestart: ({ context }) => context.queue.length > 0,
    hasNextPass: ({ context }) => context.pass + 1 < (context.outline[context.stage]?.length ?? 0),
    hasNextStage: ({ context }) => context.stage + 1 < context.outline.length,
  },
  actions: {
    storeCourse: assign((_, course: Course) => course),
    queueHosts: assign((_, queue: readonly number[]) => ({ queue })),
    nextHost: assign(({ context }) => ({ queue: context.queue.slice(1) })),
    nextPass: assign(({ context }) => ({ pass: context.pass + 1 })),
    nextStage: assign(({ context }) => ({ stage: context.stage + 1, pass: 0 })),
  },
  delays: delaysOf('deployStepMs', 'deployTransferMs'),
}).createMachine({
  id: 'deployment',
  context: { outline: [], stopsCluster: false, movesFilesAfter: null, stage: 0, pass: 0, queue: [] },
  initial: 'planning',
  states: {
    planning: {
      meta: waiting('every host to pass the preflight', seeSsh),
      invoke: {
        ...step,
        id: 'makePlan',
        src: 'makePlan',
        onDone: { target: 'confirming', actions: { type: 'storeCourse', params: ({ event }) => event.output } },
      },
      after: shortDeadline,
    },
    confirming: {
      meta: waiting('the operator to confirm', 'Answer the question, or pass --yes.'),
      invoke: {
        ...step,
        id: 'approvePlan',
        src: 'approvePlan',
        onDone: [{ guard: { type: 'isApproved', params: ({ event }) => event.output }, target: 'locking' }, { target: 'declined' }],
      },
      after: shortDeadline,
    },
    locking: {
      meta: waiting('the lock of every host', 'Wait for the other deploy to finish.'),
      invoke: { ...step, id: 'lockHosts', src: 'lockHosts', onDone: 'uploading' },
      after: shortDeadline,
    },
    uploading: {
      meta: waiting('packages, Regent and the node image to reach every host', "Check the hosts' package sources."),
      invoke: {
        ...step,
        id: 'uploadToHosts',
        src: 'uploadToHosts',
        onDone: [{ guard: 'stopsCluster', target: 'stoppingCluster' }, { target: 'vacatingHosts' }],
      },
      after: longDeadline,
    },
    stoppingCluster: {
      description:
        'The cluster serves during the wait for work. The last save happens with the gateways stopped, so that no cell can start.',
      initial: 'findingUsers',
      states: {
        findingUsers: {
          meta: waiting('a daemon to answer', seeSsh),
          invoke: {
            ...step,
            id: 'findUsers',
            src: 'findUsers',
            onDone: [
              { guard: { type: 'mayHaveUsers', params: ({ event }) => event.output }, target: 'resumingService' },
              { target: 'stopping' },
            ],
          },
          after: shortDeadline,
        },
        resumingService: {
          description: 'An interrupted command may have stopped the gateways too.',
          meta: waiting('the gateways to start', seeJournal),
          invoke: { ...step, id: 'resumeService', src: 'resumeService', onDone: 'awaitingWork' },
          after: shortDeadline,
        },
        awaitingWork: {
          meta: waiting('cells and jobs to finish', 'Stop that work, or pass --timeout.'),
          invoke: { ...step, id: 'awaitWork', src: 'awaitWork', onDone: 'suspendingService' },
        },
        suspendingService: {
          meta: waiting('the gateways to stop', seeJournal),
          invoke: { ...step, id: 'suspendService', src: 'suspendService', onDone: 'savingState', onError: 'cancelling' },
          after: { deployStepMs: 'cancelling' },
        },
        savingState: {
          meta: waiting('the variables and the etcd keys to be saved', 'Check `./regent status`.'),
          invoke: {
            ...step,
            id: 'saveState',
            src: 'saveState',
            onDone: [
              { guard: { type: 'hasWork', params: ({ event }) => event.output.hasWork }, target: 'resumingService' },
              { target: 'stopping' },
            ],
            onError: 'cancelling',
          },
          after: { deployTransferMs: 'cancelling' },
        },
        cancelling: {
          meta: waiting('the gateways to start', seeJournal),
          invoke: { ...step, id: 'cancelStop', src: 'resumeService', onDone: failed },
          after: shortDeadline,
        },
        stopping: {
          meta: waiting('the containers and the services to stop', seeJournal),
          invoke: { ...step, id: 'stopCluster', src: 'stopCluster', onDone: '#deployment.vacatingHosts' },
          after: shortDeadline,
        },
      },
    },
    vacatingHosts: {
      meta: waiting('the storage to heal and the containers to move', 'Check `./regent status`.'),
      invoke: { ...step, id: 'vacateHosts', src: 'vacateHosts', onDone: 'recordingStage' },
    },
    recordingStage: {
      meta: waiting('every host to store the record', seeSsh),
      invoke: { ...step, id: 'recordStage', src: 'recordStage', onDone: 'removingHosts' },
      after: shortDeadline,
    },
    removingHosts: {
      meta: waiting('its services to stop', seeJournal),
      invoke: { ...step, id: 'retireHosts', src: 'retireHosts', onDone: 'applying' },
      after: shortDeadline,
    },
    applying: {
      description:
        'Changes that interrupt nothing go to all hosts at once. Restarts go to one host at a time, while the others are healthy.',
      initial: 'starting',
      states: {
        starting: {
          meta: waiting('files to be written and units to start', seeJournal),
          invoke: {
            ...step,
            id: 'startPass',
            src: 'startPass',
            onDone: { target: 'choosingHost', actions: { type: 'queueHosts', params: ({ event }) => event.output } },
          },
          after: longDeadline,
        },
        choosingHost: { always: [{ guard: 'hasHostToRestart', target: 'awaitingOtherHosts' }, { target: 'verifying' }] },
        awaitingOtherHosts: {
          meta: waiting('the other hosts to be healthy', 'Repair them, or pass --force.'),
          invoke: { ...step, id: 'awaitOthers', src: 'awaitOthers', onDone: 'restarting' },
          after: longDeadline,
        },
        restarting: {
          meta: waiting('its units to restart', seeJournal),
          invoke: { ...step, id: 'restartHost', src: 'restartHost', onDone: { target: 'choosingHost', actions: 'nextHost' } },
          after: longDeadline,
        },
        verifying: {
          meta: waiting('the part to be healthy on every host', seeJournal),
          invoke: {
            ...step,
            id: 'finishPass',
            src: 'finishPass',
            onDone: [{ guard: 'movesFilesNow', target: 'copyingFiles' }, { target: 'choosingPass' }],
          },
          after: longDeadline,
        },
        copyingFiles: {
          meta: waiting('the files to be copied from GlusterFS', seeJournal),
          invoke: { ...step, id: 'copyFiles', src: 'copyFiles', onDone: 'comparingFiles' },
          after: longDeadline,
        },
        comparingFiles: {
          meta: waiting('another host to compare the copy', seeJournal),
          invoke: { ...step, id: 'compareFiles', src: 'compareFiles', onDone: 'recordingMove' },
          after: longDeadline,
        },
        recordingMove: {
          meta: waiting('every host to store the record', seeSsh),
          invoke: { ...step, id: 'recordMove', src: 'recordMove', onDone: 'choosingPass' },
          after: shortDeadline,
        },
        choosingPass: {
          always: [{ guard: 'hasNextPass', target: 'starting', actions: 'nextPass' }, { target: '#deployment.awaitingJupyter' }],
        },
      },
    },
    awaitingJupyter: {
      meta: waiting('healthy containers with the new settings', 'Check `./regent status`.'),
      invoke: {
        ...step,
        id: 'awaitJupyter',
        src: 'awaitJupyter',
        onDone: [{ guard: 'hasNextStage', target: 'vacatingHosts', actions: 'nextStage' }, { target: 'deployed' }],
      },
    },
    deployed: { tags: 'deployed', meta: stable(), type: 'final' },
    declined: { meta: stable(), type: 'final' },
    failed: { tags: 'failed', meta: stable({ tone: 'bad' }), type: 'final' },
  },
});
