/** Raft's five safety properties (Ongaro and Ousterhout 2014, figure 3), checked after every step. */
import type { Property } from '../engine/lab.ts';
import type { World } from '../engine/world.ts';
import type { RaftContext } from './node.machine.ts';
import type { Entry } from './rules.ts';

/** History that no node has: the leaders of each term, and by index the entries that any node has considered committed. */
export interface RaftGhost {
  readonly leaders: Readonly<Record<number, readonly string[]>>;
  readonly committed: Readonly<Record<number, readonly CommittedEntry[]>>;
}
interface CommittedEntry extends Entry {
  /** The term of the first node that considered it committed. */
  readonly inTerm: number;
}

export const noHistory: RaftGhost = { leaders: {}, committed: {} };

interface NodeView extends RaftContext {
  readonly isLeader: boolean;
  readonly isDown: boolean;
}

export function nodesOf(world: World): readonly NodeView[] {
  return Object.values(world.nodes).map((snapshot) => ({
    ...(snapshot.context as RaftContext),
    isLeader: snapshot.hasTag('leader'),
    isDown: snapshot.hasTag('down'),
  }));
}

/** Adds the current leaders and committed entries to the ghost. Returns the same object if nothing is new. */
export function remember(ghost: RaftGhost, _before: World, after: World): RaftGhost {
  let { leaders, committed } = ghost;
  for (const { id, isLeader, stable, volatile } of nodesOf(after)) {
    const known = leaders[stable.term] ?? [];
    if (isLeader && !known.includes(id)) leaders = { ...leaders, [stable.term]: [...known, id].toSorted() };
    for (let index = 1; index <= volatile.commitIndex; index += 1) committed = withCommitted(committed, index, stable.log, stable.term);
  }
  return leaders === ghost.leaders && committed === ghost.committed ? ghost : { leaders, committed };
}

function withCommitted(committed: RaftGhost['committed'], index: number, log: readonly Entry[], inTerm: number): RaftGhost['committed'] {
  const known = committed[index] ?? [];
  const entry = log[index - 1];
  if (entry === undefined || known.some(({ term, value }) => term === entry.term && value === entry.value)) return committed;
  return { ...committed, [index]: [...known, { ...entry, inTerm }] };
}

const formatEntry = (entry: Entry): string => `"${entry.value}" of term ${entry.term}`;

export const raftProperties: readonly Property<RaftGhost>[] = [
  {
    name: 'Election Safety',
    broken(_before, _after, { leaders }) {
      const twice = Object.entries(leaders).find(([, ids]) => ids.length > 1);
      return twice === undefined ? null : `Term ${twice[0]} has two leaders: ${twice[1].join(' and ')}.`;
    },
  },
  {
    name: 'Leader Append-Only',
    broken(before, after) {
      for (const { id, isLeader, stable } of nodesOf(after)) {
        const previous = before.nodes[id];
        if (!isLeader || previous === undefined || !previous.hasTag('leader')) continue;
        const { stable: old } = previous.context as RaftContext;
        const kept = old.log.every((entry, k) => stable.log[k]?.term === entry.term && stable.log[k].value === entry.value);
        if (old.term === stable.term && !kept)
          return `${id}, which leads term ${stable.term}, has changed its log instead of adding to it.`;
      }
      return null;
    },
  },
  {
    name: 'Log Matching',
    broken(_before, after) {
      const nodes = nodesOf(after);
      for (const [k, one] of nodes.entries()) {
        for (const other of nodes.slice(k + 1)) {
          const length = Math.min(one.stable.log.length, other.stable.log.length);
          let differs = false;
          for (let index = 1; index <= length; index += 1) {
            const [ours, theirs] = [one.stable.log[index - 1], other.stable.log[index - 1]];
            if (ours === undefined || theirs === undefined) break;
            const isSame = ours.term === theirs.term && ours.value === theirs.value;
            if (ours.term === theirs.term && (!isSame || differs)) {
              return `${one.id} and ${other.id} have entry ${index} of the same term ${ours.term}, and yet their logs differ up to it.`;
            }
            differs ||= !isSame;
          }
        }
      }
      return null;
    },
  },
  {
    name: 'Leader Completeness',
    broken(_before, after, { committed }) {
      for (const { id, isLeader, stable } of nodesOf(after)) {
        if (!isLeader) continue;
        for (const [index, entries] of Object.entries(committed)) {
          const missing = entries.find(({ term, value, inTerm }) => {
            const ours = stable.log[Number(index) - 1];
            return inTerm < stable.term && (ours === undefined || ours.term !== term || ours.value !== value);
          });
          if (missing !== undefined)
            return `${id} leads term ${stable.term} without entry ${index}, ${formatEntry(missing)}, which is committed.`;
        }
      }
      return null;
    },
  },
  {
    name: 'State Machine Safety',
    broken(_before, _after, { committed }) {
      const twice = Object.entries(committed).find(([, entries]) => entries.length > 1);
      return twice === undefined ? null : `Entry ${twice[0]} is committed twice: ${twice[1].map(formatEntry).join(' and ')}.`;
    },
  },
];
