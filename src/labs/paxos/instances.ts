/** Bounded instances of Paxos for exhaustive search, for the correct protocol and for each mutant. */
import type { LabMutant } from '../engine/mutant.ts';
import type { Instance } from '../engine/search.ts';
import { paperAcceptor, withoutStableStorage, type AcceptorRules } from './acceptor.machine.ts';
import { paxosLab, type PaxosOptions } from './lab.ts';
import type { PaxosGhost } from './properties.ts';
import { paperProposer, type ProposerContext, type ProposerRules } from './proposer.machine.ts';

/**
 * An instance with only proposers and acceptors, which suffice to choose a value. `nack` and `accepted` messages are dropped: they only end
 * a proposer's round, and without them it retries as it does after message loss.
 *
 * @param numbers the highest proposal number from which the search continues
 */
export function paxosInstance(options: PaxosOptions, numbers: number, crashes = false): Instance<PaxosGhost> {
  const lab = paxosLab({ learners: 0, hasClients: false, first: 1, stride: options.proposers ?? 2, ...options });
  return {
    lab: { ...lab, outside: (world) => lab.outside(world).filter(({ event: { type } }) => crashes || type !== 'crash') },
    isWithin: (world) =>
      Object.values(world.nodes).every(
        ({ machine, context }) => machine.id !== 'proposer' || (context as ProposerContext).number <= numbers,
      ),
    isLost: ({ type }) => type === 'nack' || type === 'accepted',
  };
}

const mutant = (
  name: string,
  about: string,
  overrides: { readonly acceptor?: Partial<AcceptorRules>; readonly proposer?: Partial<ProposerRules> },
  numbers: number,
  crashes = false,
): LabMutant<PaxosGhost> => ({
  name,
  about,
  breaks: 'Agreement',
  ...paxosInstance(
    { acceptorRules: { ...paperAcceptor, ...overrides.acceptor }, proposerRules: { ...paperProposer, ...overrides.proposer } },
    numbers,
    crashes,
  ),
});

export const paxosMutants: readonly LabMutant<PaxosGhost>[] = [
  mutant('amnesia', 'An acceptor loses its promise and its accepted proposal in a crash.', { acceptor: withoutStableStorage }, 2, true),
  mutant('promise-broken', 'An acceptor accepts a proposal below what it promised.', { acceptor: { mayAccept: () => true } }, 2),
  mutant(
    'promise-lowered',
    'An acceptor promises a number below one that it promised before.',
    { acceptor: { mayPromise: () => true } },
    2,
  ),
  mutant(
    'own-value',
    'A proposer proposes the value of its client, whatever was accepted before.',
    { proposer: { valueToPropose: (own) => own } },
    2,
  ),
  mutant('one-promise', 'A proposer treats one promise as a majority.', { proposer: { majorityOf: () => 1 } }, 2),
  mutant(
    'acceptance-no-promise',
    'An acceptor that accepts a proposal under a number does not promise that number with it.',
    { acceptor: { accepting: ({ promised }, { number, value }) => ({ promised, accepted: { number, value } }) } },
    3,
  ),
  mutant(
    'lowest-value',
    'A proposer takes the value of the lowest-numbered reported proposal instead of the highest.',
    {
      proposer: {
        valueToPropose: (own, answers) =>
          answers.filter((answer) => answer !== null).toSorted((a, b) => a.number - b.number)[0]?.value ?? own,
      },
    },
    3,
  ),
];
