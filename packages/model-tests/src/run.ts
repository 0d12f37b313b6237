/**
 * One statechart alive, with everything around it held by the test: its actors start and wait to be answered, its timers run on
 * a virtual clock, its parent takes down what it is told. Nothing is asynchronous, so the same moves make the same run.
 */
import assert from 'node:assert/strict';
import {
  createActor,
  fromTransition,
  type AnyActor,
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  type InspectionEvent,
  type SnapshotFrom,
} from 'xstate';
import { Clock } from './clock.ts';
import { heldAnswer, heldFailure, hold, isHeld, keepers, type Keeper } from './hold.ts';
import { nameTransitions } from './transitions.ts';

/** What can happen to a statechart from outside. */
export type Move =
  | { readonly kind: 'event'; readonly event: AnyEventObject }
  | { readonly kind: 'answer'; readonly id: string; readonly output: unknown; readonly slot?: string }
  | { readonly kind: 'fail'; readonly id: string; readonly error?: unknown; /** Where its id says little. */ readonly slot?: string }
  /** Time passes until this delayed event has come, and nothing else happens. */
  | { readonly kind: 'wait'; readonly eventType: string };

/** One actor that the statechart started. */
export interface Effect {
  /** Its name in `setup({ actors })`; its id where it has no name. */
  readonly slot: string;
  readonly id: string;
  readonly input: unknown;
  readonly atMs: number;
  state: 'running' | 'done' | 'failed' | 'stopped';
}

/** What one move did. */
export interface Step<M extends AnyStateMachine = AnyStateMachine> {
  /** `null` for the start. */
  readonly move: Move | null;
  readonly from: SnapshotFrom<M>;
  readonly to: SnapshotFrom<M>;
  /** Virtual milliseconds since the start. */
  readonly atMs: number;
  /** Names of the transitions that were taken, in order. */
  readonly taken: readonly string[];
  readonly started: readonly Effect[];
  readonly stopped: readonly Effect[];
  /** What the parent was told, or what was emitted. */
  readonly told: readonly AnyEventObject[];
  /** What the children were told. */
  readonly toldChildren: readonly { readonly id: string; readonly event: AnyEventObject }[];
  /** Actions of the program's own that were due: they are noted here, and not run. */
  readonly did: readonly { readonly type: string; readonly params: unknown }[];
  /** The effect that this move answered. */
  readonly answered: Effect | null;
}

/** What an actor fails with where nothing else is given. */
export const failure = new Error('it fails as asked');
/** More timers than any wait needs: a long one beside one that comes again and again. */
const mostTimers = 400;

type Draft = { -readonly [Part in 'taken' | 'started' | 'stopped' | 'told' | 'toldChildren' | 'did']: Step[Part][number][] };
const nothing = (): Draft => ({ taken: [], started: [], stopped: [], told: [], toldChildren: [], did: [] });

const names = new WeakMap<AnyStateMachine, ReturnType<typeof nameTransitions>>();

export function namesOf(machine: AnyStateMachine): ReturnType<typeof nameTransitions> {
  const held = hold(machine);
  const known = names.get(held) ?? nameTransitions(held);
  names.set(held, known);
  return known;
}

export class Run<M extends AnyStateMachine = AnyStateMachine> {
  readonly steps: Step<M>[] = [];
  readonly #clock = new Clock();
  readonly #actor: AnyActor;
  readonly #names: ReturnType<typeof nameTransitions>;
  readonly #effects: Effect[] = [];
  #draft = nothing();
  /** Types of the events by which the transitions of this step were taken. */
  #causes: string[] = [];
  #error: unknown = null;

  constructor(machine: M, input?: unknown) {
    this.#names = namesOf(machine);
    const clock = {
      setTimeout: (fire: () => void, ms: number) => this.#clock.setTimeout(fire, ms),
      clearTimeout: (timer: never) => this.#clock.clearTimeout(timer),
    };
    const parent = createActor(
      fromTransition((state: null, event: AnyEventObject) => {
        this.#draft.told.push(event);
        return state;
      }, null),
      { clock, logger: () => {}, inspect: (seen) => this.#watch(seen) },
    );
    parent.start();
    keepers.set(parent.system, this.#keeper());
    this.#actor = createActor(hold(machine), { id: machine.id, input, clock, parent: parent as AnyActorRef } as never) as AnyActor;
    this.#actor.on('*', (event: AnyEventObject) => this.#draft.told.push(event));
    this.#actor.subscribe({ error: (error: unknown) => (this.#error ??= error) });
    // What was done while it was made belongs to its start.
    this.#do(null, null, () => this.#actor.start());
  }

  get snapshot(): SnapshotFrom<M> {
    return this.#actor.getSnapshot() as SnapshotFrom<M>;
  }

  get last(): Step<M> {
    return this.steps.at(-1) ?? assert.fail('the run has no steps yet');
  }

  /** Actors that run and were not answered. */
  get running(): readonly Effect[] {
    return this.#effects.filter(({ state }) => state === 'running');
  }

  /** Every actor that was ever started. */
  get effects(): readonly Effect[] {
    return this.#effects;
  }

  /** Types of the delayed events that are due some time. */
  get pending(): readonly string[] {
    const { _scheduledEvents: scheduled } = this.#actor.system.getSnapshot() as {
      _scheduledEvents: Record<string, { source: AnyActorRef; event: AnyEventObject }>;
    };
    const own = Object.values(scheduled).filter(({ source }) => source === this.#actor);
    return [...new Set(own.map(({ event }) => event.type))].toSorted();
  }

  make(move: Move): Step<M> {
    switch (move.kind) {
      case 'event':
        return this.#do(move, null, () => this.#actor.send(move.event));
      case 'answer':
      case 'fail': {
        const effect = this.running.find(({ id }) => id === move.id) ?? assert.fail(`${move.id} is not running`);
        return this.#do(move, effect, () => {
          effect.state = move.kind === 'answer' ? 'done' : 'failed';
          this.#childOf(move.id).send(
            move.kind === 'answer' ? { type: heldAnswer, output: move.output } : { type: heldFailure, error: move.error ?? failure },
          );
        });
      }
      case 'wait':
        return this.#do(move, null, () => {
          for (let k = 0; k < mostTimers && this.pending.includes(move.eventType); k += 1) {
            if (this.#causes.includes(move.eventType)) return;
            assert.ok(this.#clock.step());
          }
        });
    }
  }

  #do(move: Move | null, answered: Effect | null, act: () => void): Step<M> {
    const from = this.snapshot;
    act();
    if (this.#error !== null) throw this.#error as Error;
    const step = { move, from, to: this.snapshot, atMs: this.#clock.now(), ...this.#draft, answered };
    this.#draft = nothing();
    this.#causes = [];
    this.steps.push(step);
    return step;
  }

  #childOf(id: string): AnyActorRef {
    const { children } = this.#actor.getSnapshot() as { children: Record<string, AnyActorRef | undefined> };
    return children[id] ?? assert.fail(`there is no child ${id}`);
  }

  #watch(seen: InspectionEvent): void {
    if (seen.type === '@xstate.actor') {
      const { logic, id, _parent: above } = seen.actorRef as unknown as { logic: object; id: string; _parent?: { _parent?: object } };
      const isChild = above?._parent !== undefined;
      if (isChild && !isHeld(logic))
        this.#error ??= new Error(`the actor ${id} is spawned without a name, so it cannot be intercepted: name it in setup({ actors })`);
    }
    if (seen.type !== '@xstate.microstep') return;
    const { _transitions: transitions, event } = seen as unknown as { _transitions: readonly object[]; event: AnyEventObject };
    for (const transition of transitions) {
      const name = this.#names.get(transition as never);
      // Entering the initial state is a transition without a name.
      if (name === undefined) continue;
      this.#draft.taken.push(name);
      this.#causes.push(event.type);
    }
  }

  #keeper(): Keeper {
    return {
      started: (slot, id, input) => {
        const effect: Effect = { slot, id, input, atMs: this.#clock.now(), state: 'running' };
        this.#effects.push(effect);
        this.#draft.started.push(effect);
      },
      stopped: (id) => {
        const effect = this.running.find((candidate) => candidate.id === id);
        if (effect === undefined) return;
        effect.state = 'stopped';
        this.#draft.stopped.push(effect);
      },
      toldChild: (id, event) => void this.#draft.toldChildren.push({ id, event }),
      did: (type, params) => void this.#draft.did.push({ type, params }),
    };
  }
}
