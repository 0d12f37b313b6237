/** Describes what the cluster's statechart and its children wait for, from the labels of their states. */
import type { ActorRefFrom } from 'xstate';
import { wordsOf, type StateLabel, type StateWords } from '#inspector/state-words.ts';
import { describeRefusal } from '../domain/mesos/refusals.ts';
import { joined } from '../domain/words.ts';
import type { containerMachine } from '../machines/containers/container.machine.ts';
import type { ClusterSnapshot } from './cluster-facts.ts';

export type ContainerActor = ActorRefFrom<typeof containerMachine>;

interface Labelled {
  getMeta(): Readonly<Record<string, unknown>>;
}

interface Wait {
  /** The component that waits. Several may wait for the same thing. */
  readonly subject: string;
  readonly waitsFor: string;
  /** The reason that its statechart last recorded; may be empty. */
  readonly reason: string;
  readonly operator: string;
}

/**
 * Returns one sentence for each distinct wait, with the likely root cause first.
 *
 * @param nameOf returns the display name of the container in a slot
 * @param loginTarget the container that advice tells the operator to log in to; `null` drops such advice
 */
export function waitsOf(
  snapshot: ClusterSnapshot,
  nameOf: (slot: number) => string,
  loginTarget: string | null = 'NAME-0',
): readonly string[] {
  const { children } = snapshot;
  const session = children.mesosSession?.getSnapshot();
  const membership = children.membership?.getSnapshot();
  const step = membership?.context.step;
  const failover = children.failover?.getSnapshot();
  const refusal = session?.context.refusal ?? null;
  const all = [
    // Nothing else makes progress without the subscription.
    ...(refusal === null ? waitsIn('the Mesos subscription', session, session?.context.why) : []),
    ...Array.from({ length: snapshot.context.size }, (_, slot) => {
      const container = (children[`container-${slot}`] as ContainerActor | undefined)?.getSnapshot();
      return waitsIn(nameOf(slot), container, container?.context.why);
    }).flat(),
    ...waitsIn('the etcd membership', membership, step?.kind === 'wait' ? step.why : ''),
    ...waitsIn('the Jupyter route', failover, failover?.context.failure.reason),
    // The daemon's own waits mostly follow from the others.
    ...waitsIn('the daemon', snapshot),
  ];
  const applicable = (operator: string): string => {
    // A master that refuses does lead.
    if (refusal !== null && operator.includes('a Mesos master leads')) return '';
    return loginTarget === null && operator.includes('NAME-0') ? '' : operator.replace('NAME-0', () => loginTarget ?? '');
  };
  const advised = all.map((wait) => ({ ...wait, operator: applicable(wait.operator) }));
  return [
    ...(refusal === null ? [] : [describeRefusal(refusal)]),
    ...[...Map.groupBy(advised, ({ waitsFor, reason }) => `${waitsFor} ${reason}`).values()].map(formatWaits),
  ];
}

function waitsIn(subject: string, snapshot: Labelled | undefined, reason = ''): readonly Wait[] {
  return wordsIn(snapshot).flatMap(({ waitsFor, operator }) =>
    waitsFor === undefined || operator === undefined ? [] : [{ subject, waitsFor, reason, operator }],
  );
}

function formatWaits(waits: readonly Wait[]): string {
  const [{ waitsFor, reason, operator } = { waitsFor: '', reason: '', operator: '' }] = waits;
  const subjects = joined(waits.map(({ subject }) => subject));
  const wait = `${subjects} ${waits.length === 1 ? 'waits' : 'wait'} for ${waitsFor}${reason === '' ? '' : ` (${reason})`}.`;
  return operator === '' ? wait : `${wait} ${operator}`;
}

/** Returns the labels of the innermost labelled active states, which are more specific than those of their ancestors. */
export function wordsIn(snapshot: Labelled | undefined): readonly StateWords[] {
  const all = Object.entries(snapshot?.getMeta() ?? {}).filter(([, meta]) => meta !== undefined);
  return all
    .filter(([id]) => !all.some(([other]) => other.startsWith(`${id}.`)))
    .map(([id, meta]) => wordsOf(id.slice(id.lastIndexOf('.') + 1), meta as StateLabel));
}
