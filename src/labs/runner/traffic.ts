/** A lab's moves and messages as rows of the inspector's Nodes view. */
import type { Traffic } from '../../inspector/lab-facts.ts';
import type { Lab } from '../engine/lab.ts';
import type { Envelope, Message, Move } from '../engine/world.ts';

export function messageRow({ label }: Pick<Lab, 'label'>, message: Message, kind: Traffic['kind']): Traffic {
  const { from, to } = message;
  return { kind, from, to, text: label(message).replace(` ${from} → ${to}`, '') };
}

/** @param flying the messages in flight before the move */
export function moveRows(lab: Pick<Lab, 'label'>, flying: readonly Envelope[], move: Move): readonly Traffic[] {
  if (move.kind === 'duplicate') return [];
  if (move.kind === 'timer') return [{ kind: 'local', from: move.node, to: move.node, text: `${move.timer} expires` }];
  if (move.kind === 'event') {
    const { from: _from, to: _to, ...fields } = move.event as Partial<Message>;
    return [{ kind: 'local', from: move.node, to: move.node, text: Object.values(fields).map(String).join(' ') }];
  }
  const kind = move.kind === 'drop' ? 'dropped' : 'delivered';
  return flying.filter(({ id }) => id === move.envelope).map(({ message }) => messageRow(lab, message, kind));
}
