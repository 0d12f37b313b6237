/** The controls that a demo offers to viewers: injecting faults and setting the speed of simulated time. */
import type { Clock } from './clock.ts';
import type { DemoCommand, DemoFacts, DemoFault, DemoMessage, DemoTest } from './feed-format.ts';

export interface DemoWorld {
  readonly title: string;
  /** The faults that can be injected now. */
  readonly faults: () => readonly DemoFault[];
  /** The selectable speeds. Empty if the speed cannot be changed. */
  readonly speeds: readonly number[];
  /** The current speed, as a multiple of real time. */
  readonly speed: () => number;
  readonly setSpeed: (speed: number) => void;
  /** Injects a fault and returns a description of what happened; `null` if that is not possible now. */
  readonly strike: (fault: string) => string | null;
  /** The message for the viewer when `strike` returns `null`. */
  readonly refusal: () => string;
  /** Writes the run so far as a test. Without it, the page has no "Copy as test". */
  readonly asTest?: () => DemoTest;
}

export interface Demo {
  facts(): DemoFacts;
  answer(command: DemoCommand): DemoMessage;
  /** Subscribes to the messages for all viewers. Returns a function that unsubscribes. */
  onChange(listener: (message: DemoMessage) => void): () => void;
}

export function createDemo(world: DemoWorld, clock: Pick<Clock, 'now'>): Demo {
  const listeners = new Set<(message: DemoMessage) => void>();
  const broadcast = (message: DemoMessage): void => {
    for (const listener of listeners) listener(message);
  };
  let announcedFaults = JSON.stringify(world.faults());
  const injectFault = (id: string, fault: string): DemoMessage => {
    if (!world.faults().some(({ name }) => name === fault)) {
      return { type: 'demo.refused', id, why: `"${fault}" cannot be injected now.` };
    }
    const outcome = world.strike(fault);
    const faults = world.faults();
    if (JSON.stringify(faults) !== announcedFaults) {
      announcedFaults = JSON.stringify(faults);
      broadcast({ type: 'demo.faults', faults });
    }
    return outcome === null ? { type: 'demo.refused', id, why: world.refusal() } : { type: 'demo.done', id, sentence: outcome };
  };
  const setSpeed = (id: string, speed: number): DemoMessage => {
    if (!world.speeds.includes(speed)) return { type: 'demo.refused', id, why: `The speed must be one of: ${world.speeds.join(', ')}.` };
    world.setSpeed(speed);
    broadcast({ type: 'demo.speed', speed, nowMs: clock.now() });
    return { type: 'demo.done', id, sentence: speed === 0 ? 'The simulated clock is stopped.' : `Speed: ${speed} times real time.` };
  };
  return {
    facts: () => ({
      title: world.title,
      faults: world.faults(),
      speeds: world.speeds,
      speed: world.speed(),
      ...(world.asTest && { hasTest: true }),
    }),
    answer: (command) => {
      const { id } = command;
      if (command.type === 'demo.strike') return injectFault(id, command.fault);
      if (command.type === 'demo.setSpeed') return setSpeed(id, command.speed);
      return world.asTest ? { type: 'demo.test', id, ...world.asTest() } : { type: 'demo.refused', id, why: 'This demo writes no tests.' };
    },
    onChange: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
