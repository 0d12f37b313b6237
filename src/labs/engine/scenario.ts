/** Scenarios and their playback. Each step of a scenario has a title and the moves that it describes. */
import type { EventObject } from 'xstate';
import type { Lab } from './lab.ts';
import { ImpossibleMove, beginWorld, makeMove, type Envelope, type ExternalEvent, type Message, type Move, type World } from './world.ts';

/** Selects in-flight messages by some or all of their fields. A single delivery takes the oldest match. */
export type MessageFilter = Readonly<Record<string, unknown>>;

/** A move in a scenario. It can select messages by filter, because envelope ids are not known in advance. */
export type Wanted = { readonly kind: 'deliver' | 'drop' | 'duplicate'; readonly message: MessageFilter; readonly all: boolean } | Move;

export const deliver = (type: string, from: string, to: string): Wanted => ({ kind: 'deliver', message: { type, from, to }, all: false });
/** Delivers the message that matches this one in every field. */
export const deliverOne = (message: Message): Extract<Wanted, { readonly message: MessageFilter }> => ({
  kind: 'deliver',
  message: { ...message },
  all: false,
});
/** Delivers all matching in-flight messages, if any, in the order in which they were sent. */
export const deliverAll = (message: MessageFilter): Wanted => ({ kind: 'deliver', message, all: true });
export const dropAll = (message: MessageFilter): Wanted => ({ kind: 'drop', message, all: true });
export const timer = (node: string, name: string): Wanted => ({ kind: 'timer', node, timer: name });
export const happens = <Event extends EventObject>(node: string, event: Event): ExternalEvent => ({ kind: 'event', node, event });

export interface Beat {
  readonly title: string;
  readonly moves: readonly Wanted[];
}

export const beat = (title: string, ...moves: readonly (Wanted | readonly Wanted[])[]): Beat => ({ title, moves: moves.flat() });

export interface Scenario<Ghost = unknown> {
  readonly name: string;
  /** A one-sentence description of what it shows. */
  readonly about: string;
  readonly lab: Lab<Ghost>;
  /** The title of the first step, which describes the initial state. */
  readonly beginning: string;
  readonly beats: readonly Beat[];
}

/** An executed move with its description, for display. */
export interface ToldMove {
  readonly move: Move;
  /** Such as `deliver vote A → C (term 1, granted)`. */
  readonly label: string;
  readonly sentences: readonly string[];
  readonly sent: readonly string[];
  /** The nodes' table rows after the move. */
  readonly nodes: Frame['nodes'];
}

/** The result of one step. */
export interface Frame {
  /** Starts at 1, which is the initial state. */
  readonly number: number;
  readonly title: string;
  readonly moves: readonly ToldMove[];
  readonly nodes: readonly Readonly<Record<string, string>>[];
  /** Labels of the messages that are in flight after the step. */
  readonly flying: readonly string[];
  /** The invariant violations in this step. */
  readonly broken: readonly string[];
}

/** An immutable playback state: the frames so far, and the world from which it can continue. */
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

/**
 * Plays one step, and checks the invariants after each of its moves.
 *
 * @throws {ImpossibleMove}
 */
export function goOn<Ghost>(run: Run<Ghost>, title: string, wanted: readonly Wanted[]): Run<Ghost> {
  const { lab } = run;
  let { world, ghost } = run;
  const playedMoves: ToldMove[] = [];
  const broken: string[] = [];
  for (const one of wanted) {
    for (const move of movesFor(world, one)) {
      const made = makeMove(lab.nodes, world, move);
      ghost = lab.remember(ghost, world, made.world);
      for (const property of lab.properties) {
        const sentence = property.broken(world, made.world, ghost);
        const violation = `${property.name}: ${sentence}`;
        if (sentence !== null && !broken.includes(violation)) broken.push(violation);
      }
      playedMoves.push({
        nodes: lab.table(made.world),
        move,
        label: labelOf(lab, world, move),
        sentences: made.sentences,
        sent: made.sent.map(({ message }) => lab.label(message)),
      });
      world = made.world;
    }
  }
  return { lab, world, ghost, frames: [...run.frames, frameOf(lab, world, run.frames.length + 1, title, playedMoves, broken)] };
}

/** Plays a scenario to its end. */
export function play<Ghost>({ lab, beginning, beats }: Scenario<Ghost>): Run<Ghost> {
  return beats.reduce((run, { title, moves }) => goOn(run, title, moves), beginRun(lab, beginning));
}

function movesFor(world: World, wanted: Wanted): readonly Move[] {
  if (!('message' in wanted)) return [wanted];
  const matching = world.flying.filter((envelope) => matches(envelope, wanted.message));
  const chosen = wanted.all ? matching : matching.slice(0, 1);
  if (chosen.length === 0 && !wanted.all) throw new ImpossibleMove(`no message fits ${JSON.stringify(wanted.message)}`);
  return chosen.map(({ id }) => ({ kind: wanted.kind, envelope: id }));
}

function matches({ message }: Envelope, filter: MessageFilter): boolean {
  const fields: MessageFilter = { ...message };
  return Object.entries(filter).every(([key, value]) => JSON.stringify(fields[key]) === JSON.stringify(value));
}

/** Describes an external event, which is either a message that no node sent or a local event of the node. */
export function happeningOf({ label }: Pick<Lab, 'label'>, { node, event }: ExternalEvent): string {
  return 'from' in event && 'to' in event ? label(event as Message) : `${node}: ${Object.values(event).map(String).join(' ')}`;
}

/** Describes a move for display. */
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
