/**
 * Decides which notifications to send, as one pure step. It compares the present state of each subject with what has been announced, so a
 * daemon also reports what happened before it took over. A message is stored with its id before it is sent, and until it has arrived.
 */
import { backoffMs } from '../backoff.ts';
import { createEvent, type RegentEvent } from '../events/catalog.ts';

/** One item of a message. The field names are a released interface of the webhook. */
export interface Notice {
  readonly code: string;
  readonly title: string;
  /** May be a notebook's text. */
  readonly detail?: string;
  readonly advice?: string;
  /** Relative to Jupyter's base URL. */
  readonly path?: string;
  readonly job?: string;
  readonly run?: number;
}

/** The state of one subject. A finding with neither notice leaves the subject as it is. */
export interface Finding {
  readonly problem?: Notice;
  /** Present if the subject is healthy now, in which case `problem` is its last failure. */
  readonly recovery?: Notice;
  /** When the last failure happened. Absent for a condition that lasts. */
  readonly failedMs?: number;
  /** A paused subject is reported only for a new failure. */
  readonly isPaused?: boolean;
}

/** Findings by topic and subject. A missing topic is unknown; a subject that its topic lacks no longer exists. */
export type Findings = Readonly<Record<string, Readonly<Record<string, Finding>>>>;

export interface Message {
  readonly id: string;
  readonly atMs: number;
  readonly notices: readonly Notice[];
  /** The ids of the destinations that no longer need it. A corrected destination has a new id, and so gets the waiting messages. */
  readonly doneFor: readonly string[];
}

interface Announced {
  readonly isFailing: boolean;
  /** Failures up to this time need no further message. */
  readonly throughMs: number;
  /** When its last problems were announced, newest first. */
  readonly timesMs: readonly number[];
}

interface Retry {
  readonly label: string;
  readonly reason: string;
  readonly failures: number;
  /** Of the oldest waiting message. */
  readonly rejections: number;
  readonly atMs: number;
}

export interface Outbox {
  /** When notifications were first turned on. */
  readonly sinceMs: number;
  readonly announced: Readonly<Record<string, Readonly<Record<string, Announced>>>>;
  /** Oldest first. */
  readonly messages: readonly Message[];
  /** By destination id. */
  readonly retries: Readonly<Record<string, Retry>>;
}

export interface Observation {
  readonly nowMs: number;
  /** The id for a new message, and a number in [0, 1) for the backoff. */
  readonly id: string;
  readonly random: number;
  readonly destinations: readonly string[];
  readonly findings: Findings;
  /** The reports that wait to be mailed, in order. The jobs' ledger stores them, and the outbox only their recipients' backoff. */
  readonly reports?: readonly Delivery[];
}

export interface Delivery {
  readonly destination: string;
  readonly message: Message;
  readonly report?: { readonly jobId: string; readonly number: number; readonly to: string };
  /** A report is given up if this attempt is rejected too. */
  readonly isLast?: boolean;
  /** If this attempt fails too, a report is sent without its attachment, which may be the cause. */
  readonly mayOmitFile?: boolean;
}

export interface SendFailure {
  readonly reason: string;
  readonly retryAfterMs?: number;
  /** The destination works, but refuses this message. */
  readonly isRejected?: boolean;
  readonly isAddressRejected?: boolean;
}

export interface Attempt extends Delivery {
  readonly label: string;
  readonly failure: SendFailure | null;
}

export interface Plan {
  /** The same object as before if there is nothing to store. */
  readonly outbox: Outbox;
  readonly deliveries: readonly Delivery[];
  readonly events: readonly RegentEvent[];
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** The least time between two messages about a subject that keeps failing. */
const repeatMs = { failure: 6 * hourMs, condition: dayMs };
/** How often a subject that alternates between failure and recovery is announced. */
const problemsPerHour = 2;
const noticesPerMessage = 10;
const maxWaitingNotices = 200;
const backoff = { firstMs: 4_000, maxMs: 300_000 };
/** A rejected message must not block the later ones for ever. */
const maxRejections = 10;
/** Mail servers limit a client's connections, and each attachment is in memory. */
const reportsAtOnce = 2;
/** They take longer than a failover, during which a report may be unreadable. */
const failuresWithFile = 5;

export const emptyOutbox = (sinceMs: number): Outbox => ({ sinceMs, announced: {}, messages: [], retries: {} });

/** Records the outcome of the last attempts, adds a message for what has changed, and picks the oldest message for each destination. */
export function planDeliveries(before: Outbox, attempts: readonly Attempt[], observation: Observation): Plan {
  const { nowMs, id, destinations, reports = [] } = observation;
  const { messages, retries, events } = settle(before, attempts, observation);
  const nextFor = (destination: string): Message | undefined => messages.find(({ doneFor }) => !doneFor.includes(destination));
  const isFull = (): boolean => messages.flatMap(({ notices }) => notices).length >= maxWaitingNotices;
  // A full outbox drops a message only for the sake of a destination that has received them all. Otherwise the news waits.
  const room = isFull() && destinations.every(nextFor) ? 0 : noticesPerMessage;
  const { announced, notices } = collectNews(before, observation, room);
  if (notices.length > 0) {
    while (isFull())
      events.push(createEvent('notify.dropped', { id: messages.shift()?.id ?? '', reason: 'too many messages are waiting' }));
    messages.push({ id, atMs: nowMs, notices, doneFor: [] });
  }
  const isDue = (destination: string): boolean => {
    const waitMs = (retries[destination]?.atMs ?? nowMs) - nowMs;
    // A longer wait means that the clock has been set back.
    return waitMs <= 0 || waitMs > dayMs;
  };
  const deliveries: Delivery[] = destinations.filter(isDue).flatMap((destination) => {
    const message = nextFor(destination);
    return message === undefined ? [] : { destination, message };
  });
  const dueReports = reports.filter(({ destination }) => isDue(destination));
  for (const [destination, [first]] of [...Map.groupBy(dueReports, (each) => each.destination)].slice(0, reportsAtOnce)) {
    const { rejections = 0, failures = 0 } = retries[destination] ?? {};
    if (first) deliveries.push({ ...first, isLast: rejections + 1 >= maxRejections, mayOmitFile: failures >= failuresWithFile });
  }
  const outbox = { ...before, announced, messages, retries };
  return { outbox: JSON.stringify(outbox) === JSON.stringify(before) ? before : outbox, deliveries, events };
}

function settle(
  before: Outbox,
  attempts: readonly Attempt[],
  { nowMs, random, destinations, reports = [] }: Observation,
): { messages: Message[]; retries: Outbox['retries']; events: RegentEvent[] } {
  const known = new Set([...destinations, ...[...reports, ...attempts].map(({ destination }) => destination)]);
  const retries = Object.fromEntries(Object.entries(before.retries).filter(([destination]) => known.has(destination)));
  const events: RegentEvent[] = [];
  let { messages } = before;
  for (const { destination, label, message, failure } of attempts) {
    const { id } = message;
    if (failure === null) {
      delete retries[destination];
      events.push(createEvent('notify.sent', { id, destination: label }));
    } else {
      const { reason, retryAfterMs = 0, isRejected = false } = failure;
      const failures = (retries[destination]?.failures ?? 0) + 1;
      const rejections = (retries[destination]?.rejections ?? 0) + Number(isRejected);
      const isDropped = rejections >= maxRejections && messages.at(-1)?.id !== id;
      const atMs = nowMs + Math.max(backoffMs(failures, random, backoff), Math.min(retryAfterMs, dayMs));
      retries[destination] = { label, reason, failures, rejections: isDropped ? 0 : rejections, atMs };
      if (failures === 1) events.push(createEvent('notify.failed', { reason: `${label}: ${reason}` }));
      if (!isDropped) continue;
      events.push(createEvent('notify.dropped', { id, reason: `${label}: ${reason}` }));
    }
    messages = messages.map((each) => (each.id === id ? { ...each, doneFor: [...each.doneFor, destination] } : each));
  }
  return { messages: messages.filter(({ doneFor }) => !destinations.every((each) => doneFor.includes(each))), retries, events };
}

/** Collects notices until there are `room` of them. The remaining subjects stay unannounced, so the next step finds them. */
function collectNews(
  before: Outbox,
  { findings, nowMs }: Observation,
  room: number,
): { announced: Outbox['announced']; notices: Notice[] } {
  const notices: Notice[] = [];
  const announced = { ...before.announced };
  for (const [topic, subjects] of Object.entries(findings)) {
    const records: Record<string, Announced> = {};
    for (const [subject, finding] of Object.entries(subjects)) {
      const known = before.announced[topic] ?? {};
      let record = (Object.hasOwn(known, subject) && known[subject]) || { isFailing: false, throughMs: before.sinceMs, timesMs: [] };
      const throughMs = Math.max(record.throughMs, finding.failedMs ?? 0);
      const hasRoom = notices.length < room;
      if (hasRoom && finding.problem !== undefined && isProblemDue(record, finding, nowMs)) {
        notices.push(finding.problem);
        record = { isFailing: true, throughMs, timesMs: [nowMs, ...record.timesMs].slice(0, problemsPerHour) };
      }
      if (hasRoom && finding.recovery !== undefined && record.isFailing) {
        notices.push(finding.recovery);
        record = { ...record, isFailing: false, throughMs };
      }
      records[subject] = record;
    }
    announced[topic] = records;
  }
  return { announced, notices };
}

function isProblemDue({ isFailing, throughMs, timesMs }: Announced, { recovery, failedMs, isPaused }: Finding, nowMs: number): boolean {
  const ageMs = (index: number): number => Math.abs(nowMs - (timesMs[index] ?? -Infinity));
  const isNew = (failedMs ?? 0) > throughMs;
  if (!isFailing) return (isNew || (recovery === undefined && isPaused !== true)) && ageMs(problemsPerHour - 1) >= hourMs;
  return failedMs === undefined ? ageMs(0) >= repeatMs.condition : isNew && ageMs(0) >= repeatMs.failure;
}
