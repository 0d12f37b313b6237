/** The scenario of Multi-Paxos with a stable leader. It is listed with those of single-decree Paxos. */
import { beat, deliver, deliverAll, dropAll, happens, type Scenario, type Wanted } from '../engine/scenario.ts';
import { multiPaxosLab, type MultiGhost } from './lab.ts';

const command = (k: number, value: string): Wanted => happens(`proposer ${k}`, { type: 'command', value });
const answered = (k: number): readonly Wanted[] => [deliverAll({ from: `proposer ${k}` }), deliverAll({ to: `proposer ${k}` })];

export const multiPaxos: Scenario<MultiGhost> = {
  name: 'multi-paxos',
  about: 'A leader prepares once for all slots, so each command takes one round trip. Its successor completes the open slots.',
  lab: multiPaxosLab(),
  beginning: 'Two proposers stand by; three acceptors have promised nothing.',
  beats: [
    beat('Proposer 1 asks once, for all slots, and leads.', happens('proposer 1', { type: 'stand' }), answered(1)),
    beat('Two commands take one round each: no further prepare is needed.', command(1, 'a'), answered(1), command(1, 'b'), answered(1)),
    beat(
      'Two more: "c" for slot 3 reaches no acceptor, "d" for slot 4 only acceptor 3. Then proposer 1 crashes.',
      command(1, 'c'),
      dropAll({ from: 'proposer 1' }),
      command(1, 'd'),
      deliver('accept', 'proposer 1', 'acceptor 3'),
      dropAll({}),
      happens('proposer 1', { type: 'crash' }),
    ),
    beat(
      'Proposer 2 asks for all slots. The promises of 3 and 1 report slots 1, 2 and 4: it proposes those values again, ' +
        'and a no-op for 3.',
      happens('proposer 2', { type: 'stand' }),
      deliverAll({ type: 'prepare' }),
      deliver('promise', 'acceptor 3', 'proposer 2'),
      deliver('promise', 'acceptor 1', 'proposer 2'),
    ),
    beat(
      'All four are chosen: "c", which no acceptor accepted, is lost. The next command takes slot 5.',
      answered(2),
      command(2, 'e'),
      answered(2),
    ),
    beat(
      'Proposer 1 restarts and prepares 20. Proposer 2 learns of it with its next command, and steps down.',
      happens('proposer 1', { type: 'restart' }),
      happens('proposer 1', { type: 'stand' }),
      answered(1),
      command(2, 'f'),
      deliverAll({ from: 'proposer 2' }),
      deliverAll({ to: 'proposer 2' }),
    ),
  ],
};
