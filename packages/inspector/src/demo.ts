/** What a viewer may do to the world of a demo: strike it with a fault, and say how fast its time goes. */
import type { Clock } from './clock.ts';
import type { DemoCommand, DemoFacts, DemoFault, DemoMessage } from './feed-format.ts';

export interface DemoWorld {
  readonly title: string;
  /** What may be done now. */
  readonly faults: () => readonly DemoFault[];
  /** None where its time cannot be changed. */
  readonly speeds: readonly number[];
  /** How fast its time goes now, as a multiple of real time. */
  readonly speed: () => number;
  readonly setSpeed: (speed: number) => void;
  /** Says what was done; `null` where it cannot be done now. */
  readonly strike: (fault: string) => string | null;
  /** Said where something cannot be done now. */
  readonly refusal: string;
}

export interface Demo {
  facts(): DemoFacts;
  answer(command: DemoCommand): DemoMessage;
  /** Calls back with what every viewer is to be told; returns what ends it. */
  onChange(listener: (message: DemoMessage) => void): () => void;
}

export function createDemo(world: DemoWorld, clock: Pick<Clock, 'now'>): Demo {
  const listeners = new Set<(message: DemoMessage) => void>();
  const tell = (message: DemoMessage): void => {
    for (const listener of listeners) listener(message);
  };
  let told = JSON.stringify(world.faults());
  const strike = (id: string, fault: string): DemoMessage => {
    if (!world.faults().some(({ name }) => name === fault)) {
      return { type: 'demo.refused', id, why: `"${fault}" cannot be injected now.` };
    }
    const did = world.strike(fault);
    const faults = world.faults();
    if (JSON.stringify(faults) !== told) {
      told = JSON.stringify(faults);
      tell({ type: 'demo.faults', faults });
    }
    return did === null ? { type: 'demo.refused', id, why: world.refusal } : { type: 'demo.done', id, sentence: did };
  };
  const setSpeed = (id: string, speed: number): DemoMessage => {
    if (!world.speeds.includes(speed)) return { type: 'demo.refused', id, why: `The speed must be one of: ${world.speeds.join(', ')}.` };
    world.setSpeed(speed);
    tell({ type: 'demo.speed', speed, nowMs: clock.now() });
    return { type: 'demo.done', id, sentence: speed === 0 ? 'Paused.' : `Speed: ${speed} times real time.` };
  };
  return {
    facts: () => ({ title: world.title, faults: world.faults(), speeds: world.speeds, speed: world.speed() }),
    answer: (command) => (command.type === 'demo.strike' ? strike(command.id, command.fault) : setSpeed(command.id, command.speed)),
    onChange: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
