/** Describes what the cluster's statechart and its children wait for, using their state labels (src/machines/labels.ts). */

import type { StateWords } from '#inspector/state-words.ts';

/** Part of an XState snapshot. */
interface Waiting {
  getMeta?: () => Readonly<Record<string, unknown>>;
  readonly context?: unknown;
  readonly children?: object;
}

interface WaitLabels {
  readonly waitsFor: string;
  readonly operator: string;
}

interface Wait extends WaitLabels {
  /** The component that waits. Several may wait for the same thing. */
  readonly subject: string;
  readonly reason: string;
}

/** The child actors to report, in dependency order: the later ones make no progress without the Mesos subscription. */
const parts: readonly (readonly [child: string, subject: string])[] = [
  ['mesosSession', 'the Mesos subscription'],
  ['membership', 'the etcd membership'],
  ['gateway', 'the Jupyter route'],
];

/**
 * Returns one sentence for each distinct wait, with the likely root cause first.
 *
 * @param nameOf returns the display name of the container in a slot
 */
export function waitsOf(snapshot: Waiting, nameOf: (slot: number) => string): readonly string[] {
  const children = (snapshot.children ?? {}) as Readonly<Record<string, { getSnapshot(): Waiting } | undefined>>;
  const of = (subject: string, part: Waiting | undefined): readonly Wait[] =>
    part === undefined ? [] : waitLabelsOf(part).map((words) => ({ subject, reason: reasonOf(part.context), ...words }));
  const [session = [], ...others] = parts.map(([child, subject]) => of(subject, children[child]?.getSnapshot()));
  const containers = Object.keys(children)
    .filter((id) => /^container-\d+$/.test(id))
    .toSorted()
    .flatMap((id) => of(nameOf(Number(id.slice('container-'.length))), children[id]?.getSnapshot()));
  // The daemon comes last, because its waits mostly follow from the others.
  const all = [...session, ...containers, ...others.flat(), ...of('the daemon', snapshot)];
  return [...Map.groupBy(all, ({ waitsFor, reason }) => `${waitsFor} ${reason}`).values()].map(formatWaits);
}

function formatWaits(waits: readonly Wait[]): string {
  const [{ waitsFor, reason, operator } = { waitsFor: '', reason: '', operator: '' }] = waits;
  const subjects = waits.map(({ subject }) => subject).join(', ');
  return `${waits.length === 1 ? '' : 'each of '}${subjects} waits for ${waitsFor}${reason === '' ? '' : ` (${reason})`}. ${operator}`;
}

function waitLabelsOf(part: Waiting): readonly WaitLabels[] {
  return wordsIn(part).flatMap(({ waitsFor, operator }) =>
    waitsFor === undefined || operator === undefined ? [] : [{ waitsFor, operator }],
  );
}

/** Returns the labels of the innermost labelled active states, which are more specific than those of their ancestors. */
export function wordsIn(snapshot: Pick<Waiting, 'getMeta'> | undefined): readonly StateWords[] {
  const all = Object.entries(snapshot?.getMeta?.() ?? {}).filter(([, meta]) => meta !== undefined);
  return all.filter(([id]) => !all.some(([other]) => other.startsWith(`${id}.`))).map(([, meta]) => meta as StateWords);
}

/** Returns the reason for the wait that a statechart last stored in its context, or an empty string. */
function reasonOf(context: unknown): string {
  const { why, step, failure } = (context ?? {}) as {
    why?: unknown;
    step?: { kind?: unknown; why?: unknown };
    failure?: { words?: unknown };
  };
  const reason = why ?? (step?.kind === 'wait' ? step.why : undefined) ?? failure?.words;
  return typeof reason === 'string' ? reason : '';
}
