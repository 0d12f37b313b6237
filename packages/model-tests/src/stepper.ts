/** Makes a move from any position that was reached before, and checks the invariants after it. */
import type { AnyMachineSnapshot } from 'xstate';
import { builtIn, findDefect } from './built-in.ts';
import { sayUnhandled, type Counterexample } from './counterexample.ts';
import type { Coverage } from './coverage.ts';
import { identify } from './fingerprint.ts';
import { capture, Heap, type Image } from './heap.ts';
import { judgeResult, type Monitor } from './invariants.ts';
import { isDefault } from './moves.ts';
import type { Judge, Subject } from './options.ts';
import { errorOf, history, Lookups, Run, type Checkpoint } from './run.ts';
import { show } from './say.ts';
import type { Move } from './step.ts';

/** The end of a path. A position with opaque objects is rebuilt on each visit, which replaces its run, checkpoint and image. */
export interface Position {
  readonly parent: Position | null;
  readonly input: unknown;
  readonly depth: number;
  run: Run;
  checkpoint: Checkpoint;
  image: Image | null;
  isOpaque: boolean;
  /** Whether its move changed nothing. */
  isIgnored: boolean;
}

function chainOf(end: Position | null): readonly Position[] {
  const chain: Position[] = [];
  for (let at = end; at !== null; at = at.parent) chain.push(at);
  return chain.toReversed();
}

export const movesTo = (end: Position | null): readonly Move[] => chainOf(end).flatMap(({ checkpoint }) => checkpoint.step.move ?? []);

/** The built-in invariant can fail in many ways at once; a few are enough. */
const maxDefects = 3;

export class Stepper {
  readonly subject: Subject;
  /** An invariant that has failed is no longer checked. The search goes on for the others. */
  readonly counterexamples: Counterexample[] = [];
  /** Invariants whose result may depend on the path to a state. */
  readonly historical = new Set<string>();
  /** Invariants that returned a truthy value other than `true`. */
  readonly untyped = new Set<string>();
  /** Descriptions of the opaque objects that a context has held. */
  readonly opaque = new Set<string>();
  /** Actors whose output the machine read although `answers` has none. */
  readonly unanswered = new Set<string>();
  readonly lookups = new Lookups();
  /** Whether any move carried a default event or error. */
  hasUsedDefaults = false;
  hasErrors = false;
  hasStarted = false;
  /** Work spent on returning to positions, in moves. */
  replayed = 0;
  readonly #coverage: Coverage | null;
  readonly #heap = new Heap();
  #monitors: readonly Monitor[];
  #checks = new Map<Monitor, Judge>();
  /** The position whose path the stateful checks have seen. */
  #checked: Position | null = null;
  /** Whether the stateful checks have also seen ignored events that are not on that path. */
  #hasSeenMore = false;
  /** The position that the mutable objects and their hidden state currently reflect. */
  #live: Position | null = null;

  constructor(subject: Subject, monitors: readonly Monitor[], coverage: Coverage | null = null) {
    this.subject = subject;
    this.#monitors = monitors;
    this.#coverage = coverage;
    for (const { name, isStateful } of monitors) if (isStateful) this.historical.add(name);
  }

  /** `null` if the machine fails to start. */
  start(input: unknown): Position | null {
    let position: Position;
    try {
      position = this.#start(input);
    } catch (error) {
      this.hasErrors = true;
      const hint = this.subject.options.inputs === undefined ? '\n  If it needs an input, give one in `inputs`.' : '';
      this.#fail(builtIn, `the machine failed to start: ${messageOf(error)}${hint}`, error, null, [], input);
      return null;
    }
    this.hasStarted = true;
    this.#check(position);
    return position;
  }

  /** `null` if the move ends in an error. */
  step(from: Position, move: Move): Position | null {
    if (this.#checked !== from && this.#monitors.some(({ isStateful }) => isStateful)) this.#catchUp(from);
    this.visit(from);
    this.hasUsedDefaults ||= isDefault(this.subject, move);
    let position: Position;
    try {
      position = this.#make(from, move);
    } catch (error) {
      this.hasErrors = true;
      for (const name of from.run.attempted) this.#coverage?.attempted.add(name);
      const isUnhandled = move.kind === 'fail' && error === errorOf(move);
      const message = isUnhandled ? sayUnhandled(move, from.checkpoint.step.to as AnyMachineSnapshot) : messageOf(error);
      this.#fail(builtIn, message, isUnhandled ? undefined : error, from, [move], from.input);
      return null;
    }
    this.#check(position);
    return position;
  }

  /** Makes moves in turn; `null` if one ends in an error. */
  follow(from: Position | null, moves: readonly Move[]): Position | null {
    return moves.reduce((at, move) => at && this.step(at, move), from);
  }

  /** Lets the stateful checks continue from the parent of an ignored event, which saves replaying its path. */
  skipReplay(ignored: Position): void {
    if (this.#checked !== ignored) return;
    this.#checked = ignored.parent;
    this.#hasSeenMore = true;
  }

  /** Captures the mutable objects of the position that the latest move reached, so that the search can return to it. */
  keep(position: Position): Image {
    if (position.image !== null) return position.image;
    const { step, timers } = position.checkpoint;
    position.image = capture(timers.length === 0 ? step.context : [step.context, ...timers.map(({ event }) => event)]);
    for (const value of position.image.opaque) {
      position.isOpaque = true;
      this.opaque.add(typeof value === 'function' ? 'a function' : `an instance of ${value.constructor?.name}`);
    }
    return position.image;
  }

  /** Restores the run, and every object that it mutated, to a position. */
  visit(position: Position): Run {
    if (this.#live !== position) {
      if (position.isOpaque) this.#rebuild(position);
      else this.#heap.restore(this.keep(position));
    }
    this.#live = position;
    position.run.restore(position.checkpoint);
    return position.run;
  }

  /** Undoes all mutations of the machine's initial context, inputs and payloads. */
  close(): void {
    this.#heap.restore();
    this.#live = null;
  }

  #start(input: unknown): Position {
    const { machine, options } = this.subject;
    this.close();
    this.#resetChecks();
    const given = capture([input, machine.config.context]);
    try {
      const run = new Run(machine, input, options.runActions, this.lookups);
      this.#live = { parent: null, input, depth: 0, run, checkpoint: run.checkpoint, image: null, isOpaque: false, isIgnored: false };
      return this.#live;
    } finally {
      this.#heap.compare(given);
    }
  }

  #make(from: Position, move: Move): Position {
    const { run, input, depth } = from;
    const image = this.keep(from);
    const payload = capture(move.kind === 'event' ? move.event : move.kind === 'wait' ? null : move);
    let isMutated: boolean;
    this.#live = null;
    try {
      run.make(move);
    } finally {
      const slot = run.readOutputOf;
      if (slot !== null && this.subject.options.answers?.[slot] === undefined) this.unanswered.add(slot);
      isMutated = this.#heap.compare(image);
      this.#heap.compare(payload);
    }
    const { checkpoint } = run;
    const { step } = checkpoint;
    const isIgnored = move.kind === 'event' && step.to === step.from && step.taken.length === 0 && !isMutated;
    this.#live = { parent: from, input, depth: depth + 1, run, checkpoint, image: null, isOpaque: from.isOpaque, isIgnored };
    return this.#live;
  }

  /** Hidden state cannot be restored, so the path is run again from the start. */
  #rebuild(position: Position): void {
    const originals = this.keep(position).opaque;
    let copy = this.#start(position.input);
    this.#feed(copy);
    for (const move of movesTo(position)) {
      copy = this.#make(copy, move);
      this.#feed(copy);
    }
    const image = this.keep(copy);
    for (const [k, value] of image.opaque.entries()) identify(value, originals[k] ?? value);
    Object.assign(position, { run: copy.run, checkpoint: copy.checkpoint, image });
    this.#checked = this.#live = position;
    this.replayed += position.depth;
  }

  /** Resets the stateful checks and replays the path to a position through them. */
  #catchUp(end: Position): void {
    this.keep(end);
    if (end.isOpaque) return this.#rebuild(end);
    this.#resetChecks();
    for (const position of chainOf(end)) {
      this.visit(position);
      this.#feed(position);
    }
    this.#checked = end;
    this.replayed += end.depth / 20;
  }

  #resetChecks(): void {
    for (const monitor of this.#monitors) if (monitor.isStateful || !this.#checks.has(monitor)) this.#checks.set(monitor, monitor.create());
    this.#checked = null;
    this.#hasSeenMore = false;
  }

  #feed(position: Position): void {
    for (const monitor of this.#monitors) if (monitor.isStateful) this.#evaluate(monitor, position);
  }

  #check(position: Position): void {
    this.#coverage?.record(position);
    const hadSeenMore = this.#hasSeenMore;
    let isSuspect = false;
    if (!position.isIgnored) this.#checkBuiltIn(position);
    for (const monitor of this.#monitors) {
      const reads = history.reads;
      const isBroken = this.#evaluate(monitor, position, hadSeenMore && monitor.isStateful);
      if (history.reads !== reads) this.historical.add(monitor.name);
      isSuspect ||= isBroken && hadSeenMore && monitor.isStateful;
    }
    this.#checked = position;
    // The failure may be due to the extra ignored events, so check again on this path alone.
    if (isSuspect) this.#catchUp(position);
  }

  #checkBuiltIn(position: Position): void {
    try {
      const defect = findDefect(this.subject, position.run);
      if (defect !== null) this.#fail(builtIn, defect, undefined, position, [], position.input);
    } catch (error) {
      this.#fail(builtIn, messageOf(error), error, position, [], position.input);
    }
  }

  /** Returns whether the invariant is broken. */
  #evaluate(monitor: Monitor, position: Position, isTentative = false): boolean {
    let message: string | null;
    let cause: unknown;
    try {
      const result = this.#checks.get(monitor)?.(position.checkpoint.step, position.run);
      message = judgeResult(result);
      if (message === null && result !== undefined && result !== true) this.untyped.add(monitor.name);
    } catch (error) {
      [message, cause] = [messageOf(error), error];
    }
    if (message === null || isTentative) return message !== null;
    this.#monitors = this.#monitors.filter((other) => other !== monitor);
    this.#fail(monitor.name, message, cause, position, [], position.input);
    return true;
  }

  #fail(invariant: string, message: string, cause: unknown, at: Position | null, more: readonly Move[], input: unknown): void {
    const known = this.counterexamples.filter((other) => other.invariant === invariant);
    if (known.length >= maxDefects || known.some((other) => other.message === message)) return;
    const step = at?.checkpoint.step;
    const [state, context] = step === undefined ? [] : [step.to.value as unknown, show(step.context)];
    this.counterexamples.push({ invariant, message, cause, input, moves: [...movesTo(at), ...more], state, context, isShortest: false });
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : typeof error === 'string' ? error : show(error));
