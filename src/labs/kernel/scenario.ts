/** A scenario: what is played by name, step by step; each step is a sentence and the moves that make it come true. */
import type { EventObject } from 'xstate';
import type { Lab } from './lab.ts';
import { ImpossibleMove, beginWorld, makeMove, type Envelope, type Message, type Move, type World } from './world.ts';

/** Names a message on its way by some of its fields, or by all; the one that was sent first where several fit. */
export type MessageFilter = Readonly<Record<string, unknown>>;

/** A move as a scenario writes it down, which does not know the numbers of messages; or a move as it is. */
export type Wanted = { readonly kind: 'deliver' | 'drop' | 'duplicate'; readonly message: MessageFilter; readonly all: boolean } | Move;

export const deliver = (type: string, from: string, to: string): Wanted => ({ kind: 'deliver', message: { type, from, to }, all: false });
/** This very message. */
export const deliverOne = (message: Message): Extract<Wanted, { readonly message: MessageFilter }> => ({
  kind: 'deliver',
  message: { ...message },
  all: false,
});
/** All that fit and are on their way now, in the order in which they were sent; there may be none. */
export const deliverAll = (message: MessageFilter): Wanted => ({ kind: 'deliver', message, all: true });
export const dropAll = (message: MessageFilter): Wanted => ({ kind: 'drop', message, all: true });
export const timer = (node: string, name: string): Wanted => ({ kind: 'timer', node, timer: name });
export const happens = (node: string, event: EventObject): Wanted => ({ kind: 'event', node, event });

export interface Beat {
  readonly title: string;
  readonly moves: readonly Wanted[];
}

export interface Scenario<Ghost = unknown> {
  readonly name: string;
  /** What it shows, in one sentence. */
  readonly about: string;
  readonly lab: Lab<Ghost>;
  /** How everything is at first, in one sentence: the first step. */
  readonly beginning: string;
  readonly beats: readonly Beat[];
}

/** One move that was made, as it is told. */
export interface ToldMove {
  readonly move: Move;
  /** Such as `deliver vote A → C (term 1, granted)`. */
  readonly label: string;
  readonly sentences: readonly string[];
  readonly sent: readonly string[];
  /** The nodes afterwards. */
  readonly nodes: Frame['nodes'];
}

/** What one step came to. */
export interface Frame {
  /** From 1: how everything begins. */
  readonly number: number;
  readonly title: string;
  readonly moves: readonly ToldMove[];
  readonly nodes: readonly Readonly<Record<string, string>>[];
  /** Messages on their way afterwards. */
  readonly flying: readonly string[];
  /** What was broken; empty where every property holds. */
  readonly broken: readonly string[];
}

/** A run that can go on: frames, and where it stands. A value; going back is keeping an older one. */
export interface Run<Ghost = unknown> {
  readonly lab: Lab<Ghost>;
  readonly world: World;
  readonly ghost: Ghost;
  readonly frames: readonly Frame[];
}

export function beginRun<Ghost>(lab: Lab<Ghost>, title: string): Run<Ghost> {
  const world = beginWorld(lab.nodes);
  return { lab, world, ghost: lab.ghost, frames: [frameOf(lab, world, 1, title, [], [])] };
}

/** @throws {ImpossibleMove} */
export function goOn<Ghost>(run: Run<Ghost>, title: string, wanted: readonly Wanted[]): Run<Ghost> {
  const { lab } = run;
  let { world, ghost } = run;
  const toldMoves: ToldMove[] = [];
  const broken: string[] = [];
  for (const one of wanted) {
    for (const move of movesFor(world, one)) {
      const made = makeMove(lab.nodes, world, move);
      ghost = lab.remember(ghost, world, made.world);
      for (const property of lab.properties) {
        const sentence = property.broken(world, made.world, ghost);
        const told = `${property.name}: ${sentence}`;
        if (sentence !== null && !broken.includes(told)) broken.push(told);
      }
      toldMoves.push({
        nodes: lab.table(made.world),
        move,
        label: labelOf(lab, world, move),
        sentences: made.sentences,
        sent: made.sent.map(({ message }) => lab.label(message)),
      });
      world = made.world;
    }
  }
  return { lab, world, ghost, frames: [...run.frames, frameOf(lab, world, run.frames.length + 1, title, toldMoves, broken)] };
}

/** A whole scenario. */
export function play<Ghost>({ lab, beginning, beats }: Scenario<Ghost>): Run<Ghost> {
  return beats.reduce((run, { title, moves }) => goOn(run, title, moves), beginRun(lab, beginning));
}

function movesFor(world: World, wanted: Wanted): readonly Move[] {
  if (!('message' in wanted)) return [wanted];
  const fitting = world.flying.filter((envelope) => fits(envelope, wanted.message));
  const chosen = wanted.all ? fitting : fitting.slice(0, 1);
  if (chosen.length === 0 && !wanted.all) throw new ImpossibleMove(`no message fits ${JSON.stringify(wanted.message)}`);
  return chosen.map(({ id }) => ({ kind: wanted.kind, envelope: id }));
}

function fits({ message }: Envelope, filter: MessageFilter): boolean {
  const fields: MessageFilter = { ...message };
  return Object.entries(filter).every(([key, value]) => JSON.stringify(fields[key]) === JSON.stringify(value));
}

/** What happens to a node from outside: a message that no node sent, or an event of its own. */
export function happeningOf({ label }: Pick<Lab, 'label'>, { node, event }: Extract<Move, { kind: 'event' }>): string {
  return 'from' in event && 'to' in event ? label(event as Message) : `${node}: ${Object.values(event).map(String).join(' ')}`;
}

/** A move in words. */
export function labelOf(lab: Pick<Lab, 'label'>, world: World, move: Move): string {
  switch (move.kind) {
    case 'timer':
      return `${move.timer} of ${move.node} expires`;
    case 'event':
      return happeningOf(lab, move);
    default: {
      const envelope = world.flying.find(({ id }) => id === move.envelope);
      return `${move.kind} ${envelope === undefined ? `message ${move.envelope}` : lab.label(envelope.message)}`;
    }
  }
}

function frameOf(
  lab: Pick<Lab, 'table' | 'label'>,
  world: World,
  number: number,
  title: string,
  moves: readonly ToldMove[],
  broken: readonly string[],
): Frame {
  return { number, title, moves, nodes: lab.table(world), flying: world.flying.map(({ message }) => lab.label(message)), broken };
}
