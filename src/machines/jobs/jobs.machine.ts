/**
 * Runs notebooks on their schedules, each due time at most once. It observes the containers, decides, commits the decision to the ledger on
 * the share, and only then starts runs. After any failure it reads the ledger again, because a commit may have succeeded unnoticed.
 */
import { assign, enqueueActions, setup } from 'xstate';
import { RegentError } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { decide, type Answer, type Decision, type Observation } from '../../domain/jobs/decide.ts';
import { isActive } from '../../domain/jobs/job.ts';
import type { Ledger } from '../../domain/jobs/ledger.ts';
import type { JobRequest } from '../../domain/jobs/requests.ts';
import type { KernelHost, Roster } from '../../domain/jupyter/kernel-lease.ts';
import { delaysOf } from '../shared/delays.ts';
import type { ClusterToJobs } from '../shared/events.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';
import { limits } from '../shared/limits.ts';
import { required, withEvent } from '../shared/params.ts';
import { reported, timedOut } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';

interface JobsContext {
  /** The roster's containers. Any other is fenced. */
  readonly hosts: readonly KernelHost[];
  /** As it was last read or committed. */
  readonly ledger: Ledger | null;
  readonly requests: readonly JobRequest[];
  readonly decision: Decision | null;
  /** Consecutive failures, and the last one. */
  readonly failures: number;
  readonly failure: { readonly code: string; readonly reason: string } | null;
  readonly isFailureReported: boolean;
}

type JobsEvent = ClusterToJobs | { type: 'job.request'; request: JobRequest } | { type: 'job.withdraw'; id: string };
type View = { ledger: Ledger; hosts: readonly KernelHost[] };

const viewOf = ({ context }: { context: JobsContext }): View => ({ ledger: required(context.ledger, 'a ledger'), hosts: context.hosts });
const decisionOf = ({ decision }: JobsContext): Decision => required(decision, 'a decision');
const onError = { target: 'retryingLoad', actions: withEvent('noteFailure') } as const;
const after = { jobStepMs: { target: 'retryingLoad', actions: { type: 'noteFailure', params: { error: timedOut } } } } as const;

export const jobsMachine = setup({
  types: {
    context: {} as JobsContext,
    events: {} as JobsEvent,
    emitted: {} as { type: 'job.answered' } & Answer,
    meta: {} as StateMeta,
  },
  actors: {
    loadLedger: promiseSlot<Ledger, { hosts: readonly KernelHost[]; failures: number }>('loadLedger'),
    observe: promiseSlot<Observation, View>('observe'),
    commit: promiseSlot<void, { before: Ledger; decision: Decision }>('commit'),
    startRuns: promiseSlot<void, { decision: Decision }>('startRuns'),
    awaitWork: promiseSlot<void, View>('awaitWork'),
  },
  actions: {
    noteRoster: assign((_, { roster }: { roster: Roster }) => ({ hosts: roster.hosts })),
    noteRequest: assign(({ context }, { request }: { request: JobRequest }) => ({
      requests: [...context.requests.filter(({ id }) => id !== request.id), request],
    })),
    dropRequest: assign(({ context }, { id }: { id: string }) => ({ requests: context.requests.filter((request) => request.id !== id) })),
    decide: assign(({ context }, { output }: { output: Observation }) => ({
      decision: decide(required(context.ledger, 'a ledger'), output, context.requests),
    })),
    /** The decision is durable, so users may learn of it. */
    announce: enqueueActions(({ context, enqueue }) => {
      const { ledger, answers, events } = decisionOf(context);
      const requests = context.requests.filter(({ id }) => !answers.some((answer) => answer.id === id));
      enqueue.assign({ ledger, requests, failures: 0, failure: null, isFailureReported: false });
      for (const event of events) enqueue.sendParent(reported(event));
      for (const answer of answers) enqueue.emit({ type: 'job.answered', ...answer });
    }),
    /** A lasting failure is reported once, unless it only means that a cluster without jobs lacks its share or a current image. */
    noteFailure: enqueueActions(({ context, enqueue }, { error }: { error: unknown }) => {
      const failure = { code: error instanceof RegentError ? error.code : 'REGENT_UNEXPECTED', reason: reasonOf(error) };
      const hasJobs = (context.ledger?.size ?? 0) > 0 || ['REGENT_JOBS_DAMAGED', 'REGENT_UNKNOWN_FORMAT'].includes(failure.code);
      const isDue = hasJobs && !context.isFailureReported && context.failures + 1 >= limits.jobQuickRetries;
      enqueue.assign({ failure, failures: context.failures + 1, isFailureReported: context.isFailureReported || isDue });
      if (isDue) enqueue.sendParent(reported(createEvent('job.ledger_failed', { reason: failure.reason })));
    }),
  },
  guards: {
    hasUsableHost: (_, { roster }: { roster: Roster }) => roster.hosts.some(({ accepts }) => accepts),
    hasRequests: ({ context }) => context.requests.length > 0,
    hasActiveRuns: ({ context }) => context.ledger?.jobs.some(({ runs }) => runs.some(isActive)) === true,
    hasChanges: ({ context }) => decisionOf(context).ledger !== context.ledger,
  },
  delays: {
    ...delaysOf('jobStepMs'),
    backoff: ({ context }) => (context.failures < limits.jobQuickRetries ? limits.retryMs : limits.jobRetryMs),
  },
}).createMachine({
  id: 'jobs',
  context: { hosts: [], ledger: null, requests: [], decision: null, failures: 0, failure: null, isFailureReported: false },
  initial: 'awaitingContainer',
  on: {
    'roster.changed': { actions: withEvent('noteRoster') },
    'job.request': { actions: withEvent('noteRequest') },
    'job.withdraw': { actions: withEvent('dropRequest') },
  },
  states: {
    awaitingContainer: {
      meta: stable({ tone: 'idle' }),
      on: { 'roster.changed': { guard: withEvent('hasUsableHost'), target: 'loadingLedger', actions: withEvent('noteRoster') } },
    },
    loadingLedger: {
      meta: waiting("a container to read the jobs' ledger", advice.storage),
      invoke: {
        id: 'loadLedger',
        src: 'loadLedger',
        input: ({ context: { hosts, failures } }) => ({ hosts, failures }),
        onDone: { target: 'pollingRuns', actions: assign({ ledger: ({ event }) => event.output }) },
        onError,
      },
      after,
    },
    pollingRuns: {
      meta: waiting('the containers to report their runs and free memory', advice.container),
      invoke: { id: 'observe', src: 'observe', input: viewOf, onDone: { target: 'deciding', actions: withEvent('decide') }, onError },
      after,
    },
    deciding: {
      always: [
        { guard: 'hasChanges', target: 'committing' },
        { target: 'awaitingWork', actions: 'announce' },
      ],
    },
    committing: {
      meta: waiting("the share to store a change to the jobs' ledger", advice.storage),
      description: 'The intent is durable before any run starts.',
      invoke: {
        id: 'commit',
        src: 'commit',
        input: ({ context }) => ({ before: required(context.ledger, 'a ledger'), decision: decisionOf(context) }),
        onDone: { target: 'startingRuns', actions: 'announce' },
        onError,
      },
      after,
    },
    startingRuns: {
      meta: waiting('the containers to accept their runs', advice.container),
      description: 'If a start fails, the claim on the share decides whether the run began.',
      invoke: {
        id: 'startRuns',
        src: 'startRuns',
        input: ({ context }) => ({ decision: decisionOf(context) }),
        onDone: 'awaitingWork',
        onError: 'awaitingWork',
      },
      after: { jobStepMs: 'awaitingWork' },
    },
    awaitingWork: {
      meta: stable(),
      always: { guard: 'hasRequests', target: 'pollingRuns' },
      invoke: { id: 'awaitWork', src: 'awaitWork', input: viewOf, onDone: 'pollingRuns', onError },
      on: { 'roster.changed': { guard: 'hasActiveRuns', target: 'pollingRuns', actions: withEvent('noteRoster') } },
    },
    retryingLoad: {
      meta: waiting("the next attempt to read the jobs' ledger", advice.storage, { tone: 'bad' }),
      on: { 'roster.changed': { guard: withEvent('hasUsableHost'), target: 'loadingLedger', actions: withEvent('noteRoster') } },
      after: { backoff: 'loadingLedger' },
    },
  },
});
