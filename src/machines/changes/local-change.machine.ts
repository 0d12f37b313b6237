/**
 * Carries out the plan of an `upgrade` or an `apply` on a local cluster: first the services, then the containers, and last what a start
 * reads. Each phase is recorded before it begins and is safe to repeat, so the next command continues an interrupted change.
 *
 * An upgrade that stops the cluster first waits for the users' work, while the cluster serves. It then suspends the service, so that no
 * cell or job can start, and saves the variables again. If work has started in between, it resumes the service and waits again.
 */
import { and, assign, setup } from 'xstate';
import { codeOf, isRolloutLost, type Ending, type LocalPlan, type Progress } from '../../domain/changes/local-plan.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { delaysOf } from '../shared/delays.ts';
import { stable, waiting, type StateMeta } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { promiseSlot } from '../shared/slots.ts';

/** What a step acts on. `side` is `from` during a rollback. */
export interface Position {
  readonly side: 'from' | 'to';
  /** The services to restart next. */
  readonly group: readonly string[];
}

export interface Survey {
  /** Whether a stop must wait, which it never does after the operator's timeout. */
  readonly hasWork: boolean;
}

interface Context extends Ending {
  readonly plan: LocalPlan;
  readonly side: Position['side'];
  /** The groups that have yet to restart. */
  readonly queue: LocalPlan['restarts'];
}

type Failed = { readonly error: unknown };

const seeLogs = 'Check `./regent status` and `./regent logs`.';
const position = ({ context: { side, queue } }: { readonly context: Context }): Position => ({ side, group: queue[0] ?? [] });

/** The step that timed out may still act, so nothing is rolled back. */
const after = { localChangeMs: { target: '#localChange.unfinished', actions: 'noteTimeout' } } as const;

/** A state that runs a step without a deadline, because that waits for the users' work. */
const openStep = <const Src extends string, const Done, const Failure>(src: Src, waitsFor: string, onDone: Done, onError: Failure) => ({
  meta: waiting(waitsFor, seeLogs),
  invoke: { id: src, src, input: position, onDone, onError },
});

/** A state that runs one step. */
const step = <const Src extends string, const Done, const Failure>(src: Src, waitsFor: string, onDone: Done, onError: Failure) => ({
  ...openStep(src, waitsFor, onDone, onError),
  after,
});

const giveUp = { target: '#localChange.unfinished', actions: withEvent('noteProblem') } as const;
const rollBack = { target: '#localChange.rollingBack', actions: withEvent('noteFailure') } as const;
/** A held lock says nothing about the change. */
const whenBusy = { ...giveUp, guard: withEvent('isBusy') } as const;
const orRollBack = [whenBusy, rollBack] as const;
const refuse = { target: '#localChange.refused', actions: withEvent('noteProblem') } as const;
const cancelStop = { target: '#localChange.cancellingStop', actions: withEvent('noteProblem') } as const;

/** A failed step of a rollback does not keep the other services from returning. */
const undo = <const Src extends string, const Next extends string>(src: Src, waitsFor: string, next: Next) =>
  step(src, waitsFor, next, [whenBusy, { target: next, actions: withEvent('noteProblem') }]);

const recording = <const Next extends string>(phase: Progress['step'], next: Next) => ({
  meta: waiting('the step to be recorded', 'Check that /run has free space.'),
  invoke: {
    id: 'record',
    src: 'record' as const,
    input: ({ context: { failure } }: { readonly context: Context }): Progress => ({
      step: phase,
      ...(phase === 'rollback' && { failure: errorMessageOf(failure) }),
    }),
    onDone: next,
    onError: giveUp,
  },
  after,
});

export const localChangeMachine = setup({
  types: { context: {} as Context, input: {} as LocalPlan, output: {} as Ending, meta: {} as StateMeta },
  actors: {
    prepare: promiseSlot<unknown, Position>('prepare'),
    record: promiseSlot<unknown, Progress>('record'),
    setLive: promiseSlot<unknown, Position>('setLive'),
    configure: promiseSlot<unknown, Position>('configure'),
    restartGroup: promiseSlot<unknown, Position>('restartGroup'),
    verifyServices: promiseSlot<unknown, Position>('verifyServices'),
    replaceContainers: promiseSlot<unknown, Position>('replaceContainers'),
    restoreContainers: promiseSlot<unknown, Position>('restoreContainers'),
    evacuate: promiseSlot<unknown, Position>('evacuate'),
    findWork: promiseSlot<Survey, Position>('findWork'),
    suspendService: promiseSlot<unknown, Position>('suspendService'),
    saveVariables: promiseSlot<Survey, Position>('saveVariables'),
    checkRoom: promiseSlot<unknown, Position>('checkRoom'),
    resumeService: promiseSlot<unknown, Position>('resumeService'),
    stopCluster: promiseSlot<unknown, Position>('stopCluster'),
    commit: promiseSlot<unknown, Position>('commit'),
    clearRecord: promiseSlot<unknown, Position>('clearRecord'),
  },
  guards: {
    stopsCluster: ({ context }) => context.plan.stopsCluster === true,
    resumesStop: ({ context: { plan } }) => plan.stopsCluster === true && plan.resumes !== null,
    hasWork: (_, { output }: { readonly output: Survey }) => output.hasWork,
    resumesAt: ({ context }, phase: Progress['step']) => context.plan.resumes?.step === phase,
    changesLive: ({ context }) => context.plan.changesLive === true,
    changesServices: ({ context: { plan } }) => plan.versions !== null || plan.restarts.length > 0,
    hasTouchedServices: ({ context }) => context.hasTouchedServices,
    replacesContainers: ({ context }) => context.plan.replacesContainers,
    hasGroupToRestart: ({ context }) => context.queue.length > 0,
    isUpgrade: ({ context }) => context.plan.versions !== null,
    hasProblem: ({ context }) => context.problem !== null,
    isBusy: (_, { error }: Failed) => codeOf(error) === 'REGENT_BUSY',
    isStopRefused: (_, { error }: Failed) => ['REGENT_BUSY', 'REGENT_KEYS_NOT_SAVED'].includes(codeOf(error)),
    isRolloutLost: ({ context }, { error }: Failed) => isRolloutLost(context.plan, error),
    endedAs: ({ context }, outcome: Ending['outcome']) => context.outcome === outcome,
  },
  actions: {
    turnTo: assign(({ context }, side: Position['side']) => ({ side, queue: context.plan.restarts })),
    touchServices: assign({ hasTouchedServices: true }),
    nextGroup: assign(({ context }) => ({ queue: context.queue.slice(1) })),
    noteFailure: assign((_, { error }: Failed) => ({ failure: error })),
    noteProblem: assign(({ context }, { error }: Failed) => ({ problem: context.problem ?? error })),
    noteTimeout: assign({ problem: new Error('a step timed out') }),
    endAs: assign((_, outcome: Ending['outcome']) => ({ outcome })),
  },
  delays: delaysOf('localChangeMs'),
}).createMachine({
  id: 'localChange',
  context: ({ input: plan }) => ({
    plan,
    side: 'to',
    queue: [],
    outcome: 'applied',
    failure: plan.resumes?.failure ?? null,
    problem: null,
    hasTouchedServices: plan.resumes !== null,
  }),
  output: ({ context: { outcome, failure, problem, hasTouchedServices } }) => ({ outcome, failure, problem, hasTouchedServices }),
  initial: 'preparing',
  states: {
    preparing: step(
      'prepare',
      'the new version or image to be installed',
      [
        // The interrupted command may have suspended the service, or removed a part of the cluster.
        { guard: 'resumesStop', target: 'stoppingCluster' },
        { guard: 'stopsCluster', target: 'awaitingWork' },
        { guard: { type: 'resumesAt', params: 'containers' }, target: 'replacingContainers' },
        { guard: { type: 'resumesAt', params: 'commit' }, target: 'committing' },
        { guard: { type: 'resumesAt', params: 'rollback' }, target: 'rollingBack' },
        { target: 'switchingServices' },
      ],
      [{ ...giveUp, guard: 'resumesStop' }, refuse],
    ),
    switchingServices: {
      entry: { type: 'turnTo', params: 'to' },
      initial: 'recording',
      states: {
        recording: recording('services', 'choosingLive'),
        choosingLive: { always: [{ guard: 'changesLive', target: 'changingLiveSettings' }, { target: 'choosingServices' }] },
        changingLiveSettings: step('setLive', 'the settings that need no restart', 'choosingServices', orRollBack),
        choosingServices: { always: [{ guard: 'changesServices', target: 'configuring' }, { target: 'switched' }] },
        configuring: { ...step('configure', "the services' files to be written", 'choosingGroup', orRollBack), entry: 'touchServices' },
        choosingGroup: { always: [{ guard: 'hasGroupToRestart', target: 'restarting' }, { target: 'verifying' }] },
        restarting: step('restartGroup', 'a group of services to restart', { target: 'choosingGroup', actions: 'nextGroup' }, orRollBack),
        verifying: step('verifyServices', 'a healthy cluster', 'switched', orRollBack),
        switched: { meta: stable(), type: 'final' },
      },
      onDone: [{ guard: 'replacesContainers', target: 'replacingContainers' }, { target: 'committing' }],
    },
    replacingContainers: {
      initial: 'recording',
      states: {
        recording: recording('containers', 'rollingOut'),
        rollingOut: openStep('replaceContainers', "the daemon's rollout", '#localChange.committing', [
          { ...rollBack, guard: withEvent('isRolloutLost') },
          giveUp,
        ]),
      },
    },
    awaitingWork: {
      description: 'The cluster serves, and nothing is recorded, so an interruption changes nothing.',
      initial: 'evacuating',
      states: {
        evacuating: openStep('evacuate', 'cells and jobs to finish, and the kernels to save their variables', 'pollingKernels', refuse),
        pollingKernels: {
          description: 'Work may have started in one container while the upgrade waited for another.',
          ...step(
            'findWork',
            'the containers to list their kernels',
            [{ guard: withEvent('hasWork'), target: 'evacuating' }, { target: '#localChange.stoppingCluster' }],
            refuse,
          ),
        },
      },
    },
    stoppingCluster: {
      description: 'An upgrade that migrates stored data stops the whole cluster, and its commit starts it again.',
      initial: 'recording',
      states: {
        recording: recording('services', 'suspendingService'),
        suspendingService: step('suspendService', 'the gateway and the daemons to stop', 'savingVariables', cancelStop),
        savingVariables: openStep(
          'saveVariables',
          'the kernels to save their variables',
          [{ guard: withEvent('hasWork'), target: '#localChange.cancellingStop' }, { target: 'checkingRoom' }],
          cancelStop,
        ),
        checkingRoom: step('checkRoom', 'the files to be measured', 'stopping', cancelStop),
        stopping: step('stopCluster', "etcd's keys to be saved and the cluster to stop", '#localChange.committing', [
          { ...cancelStop, guard: withEvent('isStopRefused') },
          giveUp,
        ]),
      },
    },
    cancellingStop: {
      initial: 'resumingService',
      states: {
        resumingService: step('resumeService', 'the gateway and the daemons to start', 'clearingRecord', giveUp),
        clearingRecord: step(
          'clearRecord',
          'the record to be deleted',
          [{ guard: 'hasProblem', target: '#localChange.refused' }, { target: '#localChange.awaitingWork' }],
          giveUp,
        ),
      },
    },
    committing: {
      description: 'From here on there is no rollback.',
      initial: 'recording',
      states: {
        recording: recording('commit', 'saving'),
        saving: step('commit', 'the change to be saved for the next start', '#localChange.clearingRecord', giveUp),
      },
    },
    rollingBack: {
      entry: { type: 'turnTo', params: 'from' },
      initial: 'recording',
      states: {
        recording: recording('rollback', 'choosingServices'),
        choosingServices: { always: [{ guard: 'hasTouchedServices', target: 'configuring' }, { target: 'choosingLive' }] },
        configuring: step('configure', "the services' previous files to be written", 'choosingGroup', [
          whenBusy,
          { target: 'choosingLive', actions: withEvent('noteProblem') },
        ]),
        choosingGroup: { always: [{ guard: 'hasGroupToRestart', target: 'restarting' }, { target: 'verifying' }] },
        restarting: { ...undo('restartGroup', 'a group of services to restart', 'choosingGroup'), exit: 'nextGroup' },
        verifying: undo('verifyServices', 'a healthy cluster', 'choosingLive'),
        choosingLive: { always: [{ guard: 'changesLive', target: 'restoringLiveSettings' }, { target: 'choosingContainers' }] },
        restoringLiveSettings: undo('setLive', 'the settings that need no restart', 'choosingContainers'),
        choosingContainers: { always: [{ guard: 'replacesContainers', target: 'restoringContainers' }, { target: 'restored' }] },
        restoringContainers: openStep('restoreContainers', 'containers with the previous image and settings', 'restored', [
          whenBusy,
          { target: 'restored', actions: withEvent('noteProblem') },
        ]),
        restored: { meta: stable(), type: 'final' },
      },
      onDone: [
        { guard: and(['hasProblem', 'isUpgrade']), target: 'unfinished' },
        // With a record, the upkeep service would restart the services of an unhealthy cluster again and again.
        { guard: 'hasProblem', target: 'clearingRecord', actions: { type: 'endAs', params: 'rollbackFailed' } },
        { target: 'clearingRecord', actions: { type: 'endAs', params: 'rolledBack' } },
      ],
    },
    clearingRecord: step(
      'clearRecord',
      'the record to be deleted',
      [
        { guard: { type: 'endedAs', params: 'applied' }, target: 'applied' },
        { guard: { type: 'endedAs', params: 'rolledBack' }, target: 'rolledBack' },
        { target: 'rollbackFailed' },
      ],
      giveUp,
    ),
    applied: { meta: stable(), type: 'final' },
    rolledBack: { meta: stable(), type: 'final' },
    rollbackFailed: { meta: stable({ tone: 'bad' }), type: 'final' },
    refused: { entry: { type: 'endAs', params: 'refused' }, meta: stable(), type: 'final' },
    unfinished: { entry: { type: 'endAs', params: 'unfinished' }, meta: stable({ tone: 'bad' }), type: 'final' },
  },
});
