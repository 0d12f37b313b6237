/** Every event that Regent reports. Programs match the code and the fields, never the message. */
import { apiEvents } from './api.ts';
import { backupEvents } from './backup.ts';
import { clusterEvents } from './cluster.ts';
import { containerEvents } from './container.ts';
import { daemonEvents } from './daemon.ts';
import type { FieldValues, Severity } from './define.ts';
import { etcdEvents } from './etcd.ts';
import { hostEvents } from './host.ts';
import { jobEvents } from './job.ts';
import { jupyterEvents } from './jupyter.ts';
import { keeperEvents } from './keeper.ts';
import { kernelEvents } from './kernel.ts';
import { loginEvents } from './login.ts';
import { mesosEvents } from './mesos.ts';
import { notifyEvents } from './notify.ts';
import { rolloutEvents } from './rollout.ts';
import { securityEvents } from './security.ts';
import { snapshotEvents } from './snapshot.ts';

export const catalog = {
  ...apiEvents,
  ...backupEvents,
  ...clusterEvents,
  ...containerEvents,
  ...daemonEvents,
  ...etcdEvents,
  ...hostEvents,
  ...jobEvents,
  ...jupyterEvents,
  ...keeperEvents,
  ...kernelEvents,
  ...loginEvents,
  ...mesosEvents,
  ...notifyEvents,
  ...rolloutEvents,
  ...securityEvents,
  ...snapshotEvents,
};

export type EventCode = keyof typeof catalog;
export type EventFields<Code extends EventCode> = FieldValues<(typeof catalog)[Code]['fields']>;

/** Plain JSON. Narrowing by `code` types the fields. */
export type RegentEvent<Code extends EventCode = EventCode> = {
  [Each in Code]: { readonly code: Each; readonly severity: Severity; readonly fields: EventFields<Each>; readonly sentence: string };
}[Code];

export type ReportEvent = (event: RegentEvent) => void;

export const eventCodes = Object.keys(catalog).toSorted() as readonly EventCode[];

export function createEvent<Code extends EventCode>(code: Code, fields: EventFields<NoInfer<Code>>): RegentEvent {
  const { severity, render } = catalog[code] as unknown as { severity: Severity; render: (fields: unknown) => string };
  return { code, severity, fields: fields as unknown, sentence: render(fields) } as RegentEvent;
}

/** Returns a key that is equal for repetitions of an event. */
export const eventKey = ({ code, fields }: RegentEvent): string => `${code} ${JSON.stringify(fields)}`;

const logLevels = { info: 'info', warning: 'warn', error: 'error' } as const;
type EventLogger = Readonly<Record<(typeof logLevels)[Severity], (record: object, message: string) => void>>;

/** Logs an event at the level of its severity. */
export function logEvent(log: EventLogger, { code, severity, fields, sentence }: RegentEvent): void {
  log[logLevels[severity]]({ event: 'decision', code, severity, fields }, sentence);
}
