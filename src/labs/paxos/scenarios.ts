/** The named Paxos scenarios. Tests assert what each one shows. */
import { beat, deliver, deliverAll, happens, timer, type Scenario, type Wanted } from '../engine/scenario.ts';
import { withoutStableStorage, type AcceptorRules } from './acceptor.machine.ts';
import { paxosLab } from './lab.ts';
import type { PaxosGhost } from './properties.ts';

const P = (k: number): string => `proposer ${k}`;
const A = (k: number): string => `acceptor ${k}`;
const asks = (k: number): readonly Wanted[] => [happens(`client ${k}`, { type: 'ask' }), deliver('request', `client ${k}`, P(k))];
const again = (k: number): Wanted => timer(P(k), 'backoff');
const prepared = (proposer: number, ...acceptors: number[]): readonly Wanted[] =>
  acceptors.map((acceptor) => deliver('prepare', P(proposer), A(acceptor)));
const accepts = (proposer: number, ...acceptors: number[]): readonly Wanted[] =>
  acceptors.map((acceptor) => deliver('accept', P(proposer), A(acceptor)));
/** Delivers these acceptors' responses to a proposer. */
const answers = (proposer: number, ...acceptors: number[]): readonly Wanted[] =>
  acceptors.map((acceptor) => deliverAll({ from: A(acceptor), to: P(proposer) }));
const learning: readonly Wanted[] = [1, 2].map((k) => deliverAll({ to: `learner ${k}` }));
const notifyClients: readonly Wanted[] = [1, 2].map((k) => deliverAll({ type: 'learned', to: `client ${k}` }));

const bribes: Scenario<PaxosGhost> = {
  name: 'bribes',
  about:
    'Two clients bribe three officials, the acceptors. The number of a proposal is the bribe in bitcoins, ' +
    'its value says which client wins.',
  lab: paxosLab(),
  beginning: 'Each client has a proposer; three officials have promised nothing.',
  beats: [
    beat('Client 2 asks first: its proposer 2 offers 11, and official 3 is the first that it reaches.', asks(2), prepared(2, 3)),
    beat(
      'Client 1 asks: proposer 1 offers 10 to all three. Officials 1 and 2 promise; official 3 has promised 11 and refuses.',
      asks(1),
      prepared(1, 1, 2, 3),
    ),
    beat('With officials 1 and 2 proposer 1 has a majority: it proposes "client 1 wins" for 10.', answers(1, 3, 1, 2)),
    beat('Proposer 2 reaches officials 1 and 2 with 11: all three have promised it 11 now.', prepared(2, 1, 2)),
    beat('With a majority proposer 2 proposes "client 2 wins" for 11.', answers(2, 3, 1, 2)),
    beat('The proposal of proposer 1 for 10 arrives too late: every official has promised 11 and refuses.', accepts(1, 1, 2, 3)),
    beat(
      'Proposer 1 receives the refusals and retries with 20. Official 1 promises.',
      answers(1, 1, 2, 3),
      again(1),
      prepared(1, 1),
      answers(1, 1),
    ),
    beat(
      'The proposal of proposer 2 for 11 is refused by official 1, which has promised 20, and accepted by 2 and 3: ' +
        '"client 2 wins" is chosen.',
      accepts(2, 1, 2, 3),
      answers(2, 1, 2, 3),
    ),
    beat(
      'Proposer 1 reaches official 2 with 20, learns there what was accepted for 11, and proposes that value instead of its own.',
      prepared(1, 2),
      answers(1, 2),
    ),
    beat('All three officials accept "client 2 wins" for 20.', accepts(1, 1, 2, 3), answers(1, 1, 2, 3)),
    beat('Every learner learns one value, and both clients are notified: client 2 wins.', learning, notifyClients),
  ],
};

const duel: Scenario<PaxosGhost> = {
  name: 'duel',
  about: 'Two proposers keep outbidding each other (livelock). No value is chosen until one of them backs off.',
  lab: paxosLab(),
  beginning: 'Each client has a proposer; three acceptors have promised nothing.',
  beats: [
    beat('Proposer 1 has all promises under 10.', asks(1), prepared(1, 1, 2, 3), answers(1, 1, 2)),
    beat('Before its proposal arrives, proposer 2 has all promises under 11: the proposal of 1 is refused.', [
      ...asks(2),
      ...prepared(2, 1, 2, 3),
      ...answers(2, 1, 2),
      ...accepts(1, 1, 2, 3),
    ]),
    ...[1, 2, 3].map((round) => {
      const [one, two] = [10 + round * 10, 11 + round * 10];
      return beat(`Proposer 1 retries immediately with ${one}, proposer 2 with ${two}: both proposals are refused again.`, [
        ...answers(1, 1, 2, 3),
        again(1),
        ...prepared(1, 1, 2, 3),
        ...answers(1, 1, 2, 3),
        ...accepts(2, 1, 2, 3),
        ...answers(2, 1, 2, 3),
        again(2),
        ...prepared(2, 1, 2, 3),
        ...answers(2, 1, 2, 3),
        ...accepts(1, 1, 2, 3),
      ]);
    }),
    beat('Now proposer 1 waits: its backoff is longer. The proposal of proposer 2 is accepted, and chosen.', [
      ...answers(1, 1, 2, 3),
      ...accepts(2, 1, 2, 3),
      ...answers(2, 1, 2, 3),
      ...learning,
    ]),
  ],
};

/** Builds the scenario of an acceptor's crash, which is played with and without stable storage. */
function restart(name: string, about: string, end: string, acceptorRules?: AcceptorRules): Scenario<PaxosGhost> {
  return {
    name,
    about,
    lab: paxosLab(acceptorRules === undefined ? {} : { acceptorRules }),
    beginning: 'Each client has a proposer; three acceptors have promised nothing.',
    beats: [
      beat('"client 1 wins" is chosen under 10: acceptors 1 and 2 accept it.', [
        ...asks(1),
        ...prepared(1, 1, 2),
        ...answers(1, 1, 2),
        ...accepts(1, 1, 2),
        ...answers(1, 1, 2),
        ...learning,
      ]),
      beat('Acceptor 2 crashes and restarts.', happens(A(2), { type: 'crash' }), happens(A(2), { type: 'restart' })),
      beat(end, [...asks(2), ...prepared(2, 2, 3), ...answers(2, 2, 3), ...accepts(2, 2, 3), ...answers(2, 2, 3), ...learning]),
    ],
  };
}

export const paxosScenarios: readonly Scenario<PaxosGhost>[] = [
  bribes,
  duel,
  restart(
    'restart',
    'An acceptor that crashes keeps its promise, because it is on its disk: the chosen value stays.',
    'Proposer 2 asks acceptors 2 and 3. Acceptor 2 remembers what it accepted, and proposer 2 proposes that.',
  ),
  restart(
    'amnesia',
    'An acceptor without stable storage loses its accepted proposal in a crash, and a second value is chosen: safety is lost.',
    'Proposer 2 asks acceptors 2 and 3. Acceptor 2 has lost its state, so "client 2 wins" is chosen, too.',
    withoutStableStorage,
  ),
];
