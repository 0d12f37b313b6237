/** The Multi-Paxos lab: two proposers and three acceptors agree on one value per slot. */
import type { AnyMachineSnapshot } from 'xstate';
import type { Lab } from '../engine/lab.ts';
import { happens } from '../engine/scenario.ts';
import type { ExternalEvent, World } from '../engine/world.ts';
import { majorityOf } from '../paxos/rules.ts';
import { multiAcceptorMachine, type MultiAcceptorContext } from './acceptor.machine.ts';
import { leaderMachine, type LeaderContext } from './leader.machine.ts';
import type { MultiMessage, Slots } from './messages.ts';

/** `accepted` lists the acceptors of each `slot:number:value`. `chosen` lists each slot's chosen values; two violate Agreement. */
export interface MultiGhost {
  readonly accepted: Readonly<Record<string, readonly string[]>>;
  readonly chosen: Readonly<Record<number, readonly string[]>>;
}

const acceptors = ['acceptor 1', 'acceptor 2', 'acceptor 3'] as const;

export function multiPaxosLab(): Lab<MultiGhost> {
  return {
    nodes: [
      ...[1, 2].map((k) => {
        const id = `proposer ${k}`;
        return { id, machine: leaderMachine, input: { id, acceptors, first: 9 + k, stride: 10 } };
      }),
      ...acceptors.map((id) => ({ id, machine: multiAcceptorMachine, input: { id } })),
    ],
    properties: [
      {
        name: 'Agreement',
        broken(_before, _after, { chosen }) {
          const twice = Object.entries(chosen).find(([, values]) => values.length > 1);
          return twice === undefined ? null : `Slot ${twice[0]} has two values: ${twice[1].map((value) => `"${value}"`).join(' and ')}.`;
        },
      },
    ],
    ghost: { accepted: {}, chosen: {} },
    remember,
    table: (world) => Object.values(world.nodes).map(rowOf),
    label: (message) => labelOf(message as MultiMessage),
    outside: (world) => Object.values(world.nodes).flatMap(outsideOf),
  };
}

function remember(ghost: MultiGhost, _before: World, after: World): MultiGhost {
  let { accepted, chosen } = ghost;
  for (const { machine, context } of Object.values(after.nodes)) {
    if (machine.id !== multiAcceptorMachine.id) continue;
    const { id, accepted: slots } = context as MultiAcceptorContext;
    for (const [slot, { number, value }] of Object.entries(slots as Slots)) {
      const key = `${slot}:${number}:${value}`;
      const known = accepted[key] ?? [];
      if (known.includes(id)) continue;
      accepted = { ...accepted, [key]: [...known, id].toSorted() };
      const values = chosen[Number(slot)] ?? [];
      if (known.length + 1 >= majorityOf(acceptors.length) && !values.includes(value)) chosen = { ...chosen, [slot]: [...values, value] };
    }
  }
  return accepted === ghost.accepted ? ghost : { accepted, chosen };
}

function outsideOf(snapshot: AnyMachineSnapshot): readonly ExternalEvent[] {
  const { id } = snapshot.context as { readonly id: string };
  if (snapshot.hasTag('down')) return [happens(id, { type: 'restart' })];
  const crash = happens(id, { type: 'crash' });
  if (snapshot.machine.id !== leaderMachine.id) return [crash];
  return [happens(id, snapshot.hasTag('leader') ? { type: 'command', value: 'x' } : { type: 'stand' }), crash];
}

const slotsText = (slots: readonly (readonly [string, string])[]): string =>
  slots.map(([slot, text]) => `${slot}: ${text}`).join(', ') || '–';

function rowOf(snapshot: AnyMachineSnapshot): Readonly<Record<string, string>> {
  const state = String(snapshot.value);
  if (snapshot.machine.id === leaderMachine.id) {
    const { id, number, chosen } = snapshot.context as LeaderContext;
    return { node: id, state, number: number === 0 ? '–' : String(number), slots: slotsText(Object.entries(chosen)) };
  }
  const { id, promised, accepted } = snapshot.context as MultiAcceptorContext;
  const slots = Object.entries(accepted).map(([slot, { number, value }]) => [slot, `${value} under ${number}`] as const);
  return { node: id, state, number: promised === 0 ? '–' : String(promised), slots: slotsText(slots) };
}

function labelOf(message: MultiMessage): string {
  const way = `${message.type} ${message.from} → ${message.to}`;
  switch (message.type) {
    case 'accept':
    case 'accepted':
      return `${way} (${message.number}, slot ${message.slot}, "${message.value}")`;
    case 'promise':
      return `${way} (${message.number}, slots ${Object.keys(message.accepted).join(', ') || 'none'})`;
    case 'nack':
      return `${way} (${message.number} refused, ${message.promised} promised)`;
    default:
      return `${way} (${message.number})`;
  }
}
