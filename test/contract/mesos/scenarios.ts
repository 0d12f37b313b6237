/**
 * The timing of the recorded exchanges, and the faults injected between them (recordings/mesos/actions.json). An exchange always waits for
 * its predecessor and for the events whose ids it uses. Any further precondition is listed here.
 */

export interface Step {
  /** Events to wait for: an offer id's suffix, or a task and its state. */
  readonly after?: readonly string[];
  /** The minimum delay after an earlier exchange. */
  readonly since?: { readonly exchange: string; readonly ms: number };
  /** Actions to perform before the exchange. */
  readonly before?: readonly Action[];
  /** Closes the exchange's stream after this number of events. */
  readonly closeAfter?: number;
  /** Sends the request to a standby master. */
  readonly isForStandby?: boolean;
}

export type Action =
  | 'kill the executor'
  | 'kill the container'
  | 'kill the agent'
  | 'start the agent'
  | 'wait until the agent is unreachable'
  | 'pause the agent'
  | 'resume the agent'
  | 'kill the leading master';

export interface Scenario {
  readonly name: string;
  readonly steps: Readonly<Record<string, Step>>;
}

export const protobuf: Scenario = { name: 'protobuf', steps: { '08-teardown': { after: ['pb-1 TASK_KILLED'] } } };

export const life: Scenario = {
  name: 'life',
  steps: {
    '14-operator-subscribe': { closeAfter: 2 },
    '28-bad-subscribe-unknown-framework': { closeAfter: 3 },
    '40-kill': { after: ['-O6'] },
    '54-kill-dup': { after: ['dup-1 TASK_STARTING', '-O10'] },
    '58-ack-docker-1-task_failed': { before: ['kill the container'] },
    // The unacknowledged update of dup-1 is resent after 10 s. The container's grace period of 5 s must end after that.
    '62-kill-docker-2': { after: ['-O12'], since: { exchange: '53-accept-duplicate-ids', ms: 7_500 } },
    '68-subscribe-failover': { after: ['-O14'] },
    '69-reconcile-after-failover': { after: ['dup-1 TASK_STARTING', '-O15'] },
  },
};

export const faults: Scenario = {
  name: 'faults',
  steps: {
    '05-ack-exec-dies-task_failed': { before: ['kill the executor'] },
    '09-reconcile-after-agent-restart': { before: ['kill the agent', 'start the agent'], after: ['-O22'] },
    '10-reconcile-after-agent-back': {
      before: ['kill the agent', 'wait until the agent is unreachable', 'start the agent'],
      after: ['-O23'],
    },
  },
};

/** Three masters. The agent is paused during the failover, so that it registers again at the same point as in the recording. */
export const masters: Scenario = {
  name: 'masters',
  steps: {
    '01-follower-subscribe': { isForStandby: true },
    '02-follower-state': { isForStandby: true },
    '03-follower-operator-get-master': { isForStandby: true },
    '08-recovering-subscribe': { before: ['pause the agent', 'kill the leading master'], closeAfter: 2 },
    '09-resubscribe-0': { before: ['resume the agent'] },
    '10-reconcile-before-agents-are-back': { after: ['-O1'] },
  },
};
