/** Logs each event, keeps the recent ones for the status, and notifies subscribers. */
import type { Logger } from 'pino';
import { recordEvent } from '../domain/events/event-log.ts';
import { logEvent, type ReportEvent } from '../domain/events/catalog.ts';
import type { EventLogEntry } from '../domain/monitoring/status.ts';

export interface EventLog {
  readonly emit: ReportEvent;
  /** Subscribes to events, and returns the function that unsubscribes. */
  readonly onEvent: (listener: ReportEvent) => () => void;
  readonly recentEvents: () => readonly EventLogEntry[];
}

export function createEventLog(log: Logger): EventLog {
  let recent: readonly EventLogEntry[] = [];
  const listeners = new Set<ReportEvent>();
  return {
    emit: (event) => {
      recent = recordEvent(recent, event, Date.now());
      logEvent(log, event);
      for (const listener of listeners) listener(event);
    },
    onEvent: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    recentEvents: () => recent,
  };
}
