/** The single-decree Paxos lab: clients, proposers, acceptors and learners, and how their state is displayed. */
import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import type { Lab } from '../engine/lab.ts';
import { happens } from '../engine/scenario.ts';
import type { ExternalEvent, LabNode, World } from '../engine/world.ts';
import { acceptor, type AcceptorContext, type AcceptorRules } from './acceptor.machine.ts';
import { clientMachine, type ClientContext } from './client.machine.ts';
import { learnerMachine, type LearnerContext } from './learner.machine.ts';
import type { PaxosMessage } from './messages.ts';
import { nothingChosen, paxosProperties, remember, type PaxosGhost } from './properties.ts';
import { proposer, type ProposerContext, type ProposerRules } from './proposer.machine.ts';

export interface PaxosOptions {
  readonly proposers?: number;
  /** Whether each proposer has a client. Without clients, values arrive as external events, which gives the search fewer states. */
  readonly hasClients?: boolean;
  readonly acceptors?: number;
  readonly learners?: number;
  /** Proposer k uses the numbers from `first + k - 1` in steps of `stride`. */
  readonly first?: number;
  readonly stride?: number;
  readonly acceptorRules?: AcceptorRules;
  readonly proposerRules?: ProposerRules;
}

const named = (role: string, count: number): readonly string[] => Array.from({ length: count }, (_, k) => `${role} ${k + 1}`);

export function paxosLab(options: PaxosOptions = {}): Lab<PaxosGhost> {
  const { proposers = 2, hasClients = true, acceptors = 3, learners = 2, first = 10, stride = 10, acceptorRules, proposerRules } = options;
  const ids = {
    clients: named('client', hasClients ? proposers : 0),
    acceptors: named('acceptor', acceptors),
    learners: named('learner', learners),
  };
  const proposerMachine = proposer(proposerRules);
  const acceptorMachine = acceptor(acceptorRules);
  const node = (id: string, machine: AnyStateMachine, input: object): LabNode => ({ id, machine, input: { id, ...input } });
  return {
    nodes: [
      ...ids.clients.map((id, k) => node(id, clientMachine, { proposer: `proposer ${k + 1}`, value: `${id} wins` })),
      ...named('proposer', proposers).map((id, k) => {
        return node(id, proposerMachine, { acceptors: ids.acceptors, first: first + k, stride });
      }),
      ...ids.acceptors.map((id) => node(id, acceptorMachine, { learners: ids.learners })),
      ...ids.learners.map((id) => node(id, learnerMachine, { acceptors, clients: ids.clients })),
    ],
    properties: paxosProperties,
    ghost: nothingChosen,
    remember,
    table,
    label: (message) => labelOf(message as PaxosMessage),
    outside: (world) => Object.values(world.nodes).flatMap((snapshot) => outsideOf(snapshot, hasClients)),
  };
}

function outsideOf(snapshot: AnyMachineSnapshot, hasClients: boolean): readonly ExternalEvent[] {
  const { id } = snapshot.context as { id: string };
  if (snapshot.machine.id === 'proposer' && !hasClients && snapshot.hasTag('idle'))
    return [happens(id, { type: 'request', from: 'outside', to: id, value: `${id} wins` })];
  // A lab without clients is for the search. There only acceptors crash, because any other crash is equivalent to message loss.
  if (snapshot.machine.id !== 'acceptor' && !hasClients) return [];
  const asks = snapshot.machine.id === 'client' && snapshot.hasTag('idle') ? [happens(id, { type: 'ask' })] : [];
  return [...asks, happens(id, { type: snapshot.hasTag('down') ? 'restart' : 'crash' })];
}

function table(world: World): readonly Readonly<Record<string, string>>[] {
  return Object.values(world.nodes).map(rowOf);
}

/** Abbreviates acceptor names, as in `promised by 1, 2`, so that the table fits a terminal. */
const formatResponders = (what: string, acceptors: readonly string[]): readonly string[] =>
  acceptors.length === 0 ? [] : [`${what} by ${acceptors.map((id) => id.replace('acceptor ', '')).join(', ')}`];

function rowOf(snapshot: AnyMachineSnapshot): Readonly<Record<string, string>> {
  const value: unknown = snapshot.value;
  const inside = typeof value === 'string' ? value : String(Object.values(value as object)[0]);
  const state = inside === 'down' ? 'crashed' : inside;
  switch (snapshot.machine.id) {
    case 'client': {
      const { id, value: wanted, told } = snapshot.context as ClientContext;
      return { node: id, state, number: '–', value: told ?? `wants "${wanted}"` };
    }
    case 'proposer': {
      const { id, number, value: proposed, own, promises, acceptances } = snapshot.context as ProposerContext;
      const responders = [...formatResponders('promised', Object.keys(promises)), ...formatResponders('accepted', acceptances)];
      return { node: id, state, number: number === 0 ? '–' : String(number), value: [proposed || own || '–', ...responders].join('; ') };
    }
    case 'acceptor': {
      const { id, ballot } = snapshot.context as AcceptorContext;
      const accepted = ballot.accepted === null ? '–' : `"${ballot.accepted.value}" under ${ballot.accepted.number}`;
      return {
        node: id,
        state,
        number: ballot.promised === 0 ? '–' : String(ballot.promised),
        value: accepted,
      };
    }
    default: {
      const { id, learned } = snapshot.context as LearnerContext;
      return { node: id, state, number: '–', value: learned.join(', ') || '–' };
    }
  }
}

function labelOf(message: PaxosMessage): string {
  const way = `${message.type} ${message.from} → ${message.to}`;
  switch (message.type) {
    case 'request':
    case 'learned':
      return `${way} ("${message.value}")`;
    case 'prepare':
      return `${way} (${message.number})`;
    case 'promise': {
      const { accepted } = message;
      return `${way} (${message.number}, ${accepted === null ? 'nothing accepted' : `"${accepted.value}" under ${accepted.number}`})`;
    }
    case 'accept':
    case 'accepted':
      return `${way} (${message.number}, "${message.value}")`;
    case 'nack':
      return `${way} (${message.number} refused, ${message.promised} promised)`;
  }
}
