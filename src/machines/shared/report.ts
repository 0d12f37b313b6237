/** Shorthands for the `report` action, which reports an event from the catalog. */
import { createEvent, type EventCode, type EventFields, type RegentEvent } from '../../domain/events/catalog.ts';
import { reasonOf } from './slots.ts';

/** A catalog event on its way to the root statechart, which emits it. */
export type Reported = { readonly type: 'decision' } & RegentEvent;

export const reported = (event: RegentEvent): Reported => ({ type: 'decision', ...event });

/** The `reason` of an operation that missed its deadline. */
export const timedOut = 'timed out';

type Failed = { readonly event: { readonly error: unknown } };
type OfTask = { readonly context: { readonly taskId: string } };
type CodeWith<Fields> = { [Code in EventCode]: [Fields, EventFields<Code>] extends [EventFields<Code>, Fields] ? Code : never }[EventCode];
type FailureCode = CodeWith<{ reason: string }>;
type TaskFailureCode = CodeWith<{ taskId: string; reason: string }>;

const report = <Params>(params: Params) => ({ type: 'report', params }) as const;

/** An `onError` action that reports `code` with the error as its reason. */
export const reportError = (code: FailureCode) => report(({ event }: Failed) => createEvent(code, { reason: reasonOf(event.error) }));
/** An `after` action that reports `code` with a timeout as its reason. */
export const reportTimeout = (code: FailureCode) => report(createEvent(code, { reason: timedOut }));

export const reportTaskError = (code: TaskFailureCode) =>
  report(({ context, event }: Failed & OfTask) => createEvent(code, { taskId: context.taskId, reason: reasonOf(event.error) }));
export const reportTaskTimeout = (code: TaskFailureCode) =>
  report(({ context }: OfTask) => createEvent(code, { taskId: context.taskId, reason: timedOut }));

/** An `onError` action for a failed write to the infra etcd. `record` names what was being saved. */
export const reportWriteError = (record: string) =>
  report(({ event }: Failed) => createEvent('store.write_failed', { record, reason: reasonOf(event.error) }));
export const reportWriteTimeout = (record: string) => report(createEvent('store.write_failed', { record, reason: timedOut }));
