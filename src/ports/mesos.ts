import type { SubscriptionCommand, SubscriptionEvent } from '../domain/mesos/observations.ts';

/** Mesos' TaskInfo message, in its JSON form. */
export type TaskInfo = { readonly [field: string]: unknown };

/** An open subscription to the Mesos master. */
export interface MesosSubscription {
  /** Sends a call without waiting for the response. A failure arrives as a `mesos.callFailed` event. */
  send(command: SubscriptionCommand): void;
  /** Closes the stream. No event is delivered afterwards. */
  close(): void;
}

/**
 * The Mesos scheduler API (v1), for one framework. A status update with a uuid is acknowledged after it has been delivered to `onEvent`. A
 * call rejects with `REGENT_MESOS_UNREACHABLE` if there is no open subscription or it takes over 10 s, and with `REGENT_MESOS_REFUSED` and
 * the master's message if the master refuses it.
 */
export interface MesosScheduler {
  subscribe(options: { frameworkId: string | null }, onEvent: (event: SubscriptionEvent) => void): MesosSubscription;
  /** ACCEPT with one LAUNCH. */
  launch(offerId: string, task: TaskInfo): Promise<void>;
  /** KILL; harmless for a task that is gone. */
  kill(taskId: string, agentId: string | null): Promise<void>;
  /** Removes the framework and kills all of its tasks. */
  teardown(): Promise<void>;
  close(): Promise<void>;
}
