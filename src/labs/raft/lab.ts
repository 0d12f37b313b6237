/** The Raft lab: its nodes, their invariants, and how their state is displayed. */
import type { Lab } from '../engine/lab.ts';
import { happens } from '../engine/scenario.ts';
import type { World } from '../engine/world.ts';
import { raftNode, type RaftContext, type RaftEvent, type RaftInput, type RaftMessage, type Rules } from './node.machine.ts';
import { nodesOf, noHistory, raftProperties, remember, type RaftGhost } from './properties.ts';

export interface RaftOptions {
  readonly ids?: readonly string[];
  readonly rules?: Rules;
  readonly preVote?: boolean;
  /** The initial stable storage of each node, for scenarios that start from a later state. */
  readonly disks?: Readonly<Record<string, RaftInput['stable']>>;
}

export function raftLab({ ids = ['A', 'B', 'C'], rules, preVote = false, disks = {} }: RaftOptions = {}): Lab<RaftGhost> {
  const machine = raftNode(rules);
  return {
    nodes: ids.map((id) => {
      const stable = disks[id];
      return { id, machine, input: { id, peers: ids.filter((peer) => peer !== id), preVote, ...(stable !== undefined && { stable }) } };
    }),
    properties: raftProperties,
    ghost: noHistory,
    remember,
    table,
    label: (message) => labelOf(message as RaftMessage),
    outside: (world) =>
      nodesOf(world).flatMap(({ id, isDown, isLeader, stable }) => [
        happens<RaftEvent>(id, isDown ? { type: 'restart' } : { type: 'crash' }),
        ...(isLeader ? [happens<RaftEvent>(id, { type: 'command', value: `x${stable.log.length + 1}` })] : []),
      ]),
  };
}

function stateOf(world: World, id: string): string {
  const value: unknown = world.nodes[id]?.value;
  if (value === 'down') return 'crashed';
  const up = (value as { up: string | object }).up;
  return typeof up === 'string' ? up : (Object.keys(up)[0] ?? '?');
}

function table(world: World): readonly Readonly<Record<string, string>>[] {
  return Object.entries(world.nodes).map(([id, snapshot]) => {
    const { stable, volatile } = snapshot.context as RaftContext;
    return {
      node: id,
      state: stateOf(world, id),
      term: String(stable.term),
      'voted for': stable.votedFor ?? '–',
      votes: volatile.votes.join(' ') || '–',
      log: stable.log.map(({ value, term }) => `${value}@${term}`).join(' ') || '–',
      committed: String(volatile.commitIndex),
    };
  });
}

function labelOf(message: RaftMessage): string {
  const way = `${message.from} → ${message.to}`;
  switch (message.type) {
    case 'requestVote':
    case 'requestPreVote':
      return `${message.type} ${way} (term ${message.term}, log ${message.lastIndex}@${message.lastTerm})`;
    case 'vote':
    case 'preVote':
      return `${message.type} ${way} (term ${message.term}, ${message.granted ? 'granted' : 'refused'})`;
    case 'appendEntries': {
      const what = message.entries.length === 0 ? 'heartbeat' : message.entries.map(({ value, term }) => `${value}@${term}`).join(' ');
      return `appendEntries ${way} (term ${message.term}, ${what}, after ${message.previousIndex}@${message.previousTerm})`;
    }
    case 'appended':
      return `appended ${way} (term ${message.term}, ${message.matched === null ? 'refused' : `up to ${message.matched}`})`;
  }
}
