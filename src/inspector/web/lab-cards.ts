/** Converts the rows of a lab's table, which are abbreviated to fit a terminal, to labelled variables for the Nodes view. */
import type { LabFacts } from '../lab-facts.ts';

type Row = LabFacts['nodes'][number];
type Variable = readonly [label: string, value: string];

const none = '–';

/** @param size the number of nodes */
export function variablesOf({ node = '', state, ...variables }: Row, size: number): readonly Variable[] {
  const isAcceptor = node.startsWith('acceptor');
  return Object.entries(variables).flatMap(([name, value]): Variable[] => {
    switch (name) {
      case 'votes':
        // A Raft node clears its vote count when it becomes the leader.
        if (value === none) return [['votes received', state === 'leader' ? 'a majority' : none]];
        return [['votes received', `${value} (${value.split(' ').length} of ${size})`]];
      case 'committed':
        return [['commit index', value]];
      case 'what':
        return [['status', value]];
      case 'number':
        return isAcceptor ? [['promised', value]] : node.startsWith('proposer') ? [['ballot', value]] : [];
      case 'value':
        return isAcceptor ? [['accepted', value]] : value.split('; ').map(partOfValue);
      case 'slots':
        return [[isAcceptor ? 'accepted slots' : 'chosen slots', value.replaceAll(/, (?=\d+: )/g, '\n')]];
      default:
        return [[name, value]];
    }
  });
}

function partOfValue(part: string): Variable {
  const [, label = 'value', value = part] = /^(wants|promised by|accepted by) (.*)/.exec(part) ?? [];
  return [label, value];
}

/** Explains the protocol's notation; empty if it has none. */
export function notationOf([first = {}]: LabFacts['nodes']): string {
  if ('term' in first) return 'x@1 is command x from term 1. 3@2 is log index 3 from term 2, and 0@0 an empty log.';
  return 'number' in first ? 'The first number in a message is its ballot (proposal number).' : '';
}
