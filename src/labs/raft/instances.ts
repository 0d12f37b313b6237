/** Bounded instances of Raft for exhaustive search, for the correct protocol and for each mutant. */
import type { LabMutant } from '../engine/mutant.ts';
import type { Instance } from '../engine/search.ts';
import { raftLab, type RaftOptions } from './lab.ts';
import { paperRules, type Rules } from './node.machine.ts';
import { nodesOf, type RaftGhost } from './properties.ts';
import { atTheBeginning, majorityOf, type Entry } from './rules.ts';

interface RaftBounds {
  /** The search does not continue beyond this term. */
  readonly terms: number;
  /** A leader receives commands only while its log is shorter than this. */
  readonly entries: number;
  readonly crashes?: boolean;
}

export function raftInstance(options: RaftOptions, { terms, entries, crashes = false }: RaftBounds): Instance<RaftGhost> {
  const lab = raftLab(options);
  return {
    lab: {
      ...lab,
      outside: (world) =>
        lab.outside(world).filter(({ node, event: { type } }) => {
          if (type === 'command') return (nodesOf(world).find(({ id }) => id === node)?.stable.log.length ?? 0) < entries;
          return crashes || type !== 'crash';
        }),
    },
    isWithin: (world) => nodesOf(world).every(({ stable }) => stable.term <= terms),
  };
}

const mutant = (
  name: string,
  about: string,
  breaks: string,
  overrides: Partial<Rules>,
  bounds: RaftBounds,
  options: RaftOptions = {},
): LabMutant<RaftGhost> => ({ name, about, breaks, ...raftInstance({ ...options, rules: { ...paperRules, ...overrides } }, bounds) });

const entry = (value: string, term: number): Entry => ({ value, term });

export const raftMutants: readonly LabMutant<RaftGhost>[] = [
  mutant(
    'two-votes',
    'A node votes for every candidate that asks in its term.',
    'Election Safety',
    { mayVote: (stable, request) => request.term >= stable.term && paperRules.isUpToDate(stable.log, request.lastIndex, request.lastTerm) },
    { terms: 1, entries: 0 },
  ),
  mutant(
    'disk-lost',
    'A node forgets its term and its vote in a crash.',
    'Election Safety',
    { restored: () => atTheBeginning },
    { terms: 1, entries: 0, crashes: true },
  ),
  mutant(
    'stale-log-elected',
    'A node votes for a candidate whose log is behind its own.',
    'Leader Completeness',
    {
      mayVote: ({ term, votedFor }, request) =>
        request.term > term || (request.term === term && (votedFor === null || votedFor === request.from)),
    },
    { terms: 2, entries: 1 },
  ),
  mutant(
    'older-term-counted',
    'A leader commits an entry of an earlier term by counting (figure 8).',
    'Leader Completeness',
    {
      committed({ log }, { commitIndex, matchIndex }, size) {
        for (let index = log.length; index > commitIndex; index -= 1) {
          if (1 + Object.values(matchIndex).filter((matched) => matched >= index).length >= majorityOf(size)) return index;
        }
        return commitIndex;
      },
    },
    { terms: 4, entries: 1 },
    // The state before (c) in figure 8: each of the first two leaders has an entry that it never replicated.
    {
      disks: {
        A: { term: 2, votedFor: null, log: [entry('a', 1)] },
        B: { term: 2, votedFor: 'C', log: [] },
        C: { term: 2, votedFor: 'C', log: [entry('c', 2)] },
      },
    },
  ),
  mutant(
    'previous-unchecked',
    'A follower appends entries without checking the previous entry.',
    'Log Matching',
    { hasEntry: () => true },
    { terms: 2, entries: 2 },
    {
      disks: {
        A: { term: 1, votedFor: 'A', log: [entry('a', 1)] },
        B: { term: 1, votedFor: 'A', log: [] },
        C: { term: 1, votedFor: 'A', log: [] },
      },
    },
  ),
  mutant(
    'cut-always',
    'A follower truncates its log on a stale message, although nothing conflicts.',
    'Leader Completeness',
    { merge: (log, previousIndex, entries) => [...log.slice(0, previousIndex), ...entries] },
    { terms: 2, entries: 1 },
  ),
];
