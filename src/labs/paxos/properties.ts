/** The safety properties of Paxos (Lamport 2001, section 2.1), checked after every step. */
import type { Property } from '../engine/lab.ts';
import type { World } from '../engine/world.ts';
import type { AcceptorContext } from './acceptor.machine.ts';
import type { LearnerContext } from './learner.machine.ts';
import type { ProposerContext } from './proposer.machine.ts';
import { majorityOf } from './rules.ts';

/** History that no node has: the acceptors that ever accepted each `number:value`, and the values that were thereby chosen. */
export interface PaxosGhost {
  readonly accepted: Readonly<Record<string, readonly string[]>>;
  /** The chosen values, in the order in which they reached a majority. */
  readonly chosen: readonly string[];
}

export const nothingChosen: PaxosGhost = { accepted: {}, chosen: [] };

const contextsOf = <Context>(world: World, role: string): readonly Context[] =>
  Object.values(world.nodes)
    .filter(({ machine }) => machine.id === role)
    .map(({ context }) => context as Context);

const keyOf = (number: number, value: string): string => `${number}:${value}`;
const valueOf = (key: string): string => key.slice(key.indexOf(':') + 1);

export function remember(ghost: PaxosGhost, _before: World, after: World): PaxosGhost {
  const acceptors = contextsOf<AcceptorContext>(after, 'acceptor');
  let { accepted, chosen } = ghost;
  for (const { id, ballot } of acceptors) {
    if (ballot.accepted === null) continue;
    const key = keyOf(ballot.accepted.number, ballot.accepted.value);
    const known = accepted[key] ?? [];
    if (known.includes(id)) continue;
    const all = [...known, id].toSorted();
    accepted = Object.fromEntries([...Object.entries(accepted), [key, all] as const].toSorted(([a], [b]) => (a < b ? -1 : 1)));
    if (all.length >= majorityOf(acceptors.length) && !chosen.includes(valueOf(key))) chosen = [...chosen, valueOf(key)];
  }
  return accepted === ghost.accepted ? ghost : { accepted, chosen };
}

export const paxosProperties: readonly Property<PaxosGhost>[] = [
  {
    name: 'Agreement',
    broken(_before, after, { chosen }) {
      if (chosen.length > 1) return `Two values are chosen: "${chosen[0]}" and "${chosen[1]}".`;
      const learned = new Set(contextsOf<LearnerContext>(after, 'learner').flatMap((learner) => learner.learned));
      return learned.size > 1 ? `Two values are learned: ${[...learned].map((value) => `"${value}"`).join(' and ')}.` : null;
    },
  },
  {
    name: 'Validity',
    broken(_before, after, { chosen }) {
      const wanted = contextsOf<ProposerContext>(after, 'proposer').map(({ own }) => own);
      const made = chosen.find((value) => !wanted.includes(value));
      return made === undefined ? null : `"${made}" is chosen, which no client asked for.`;
    },
  },
  {
    name: 'A chosen value stays chosen',
    broken(_before, after, { chosen }) {
      const [value] = chosen;
      if (value === undefined) return null;
      const learned = contextsOf<LearnerContext>(after, 'learner').find((learner) => learner.learned.some((other) => other !== value));
      return learned === undefined ? null : `"${value}" is chosen, and ${learned.id} learned "${learned.learned.at(-1) ?? ''}".`;
    },
  },
];
