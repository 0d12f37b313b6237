/** The fault interface and its helpers. A temporary fault schedules its own end. */
import type { Random } from '../random.ts';
import type { SimWorld } from '../world.ts';

export interface Fault {
  /** The name on the command line and in the inspector. */
  readonly name: string;
  /** A one-line description for lists of faults. */
  readonly help: string;
  /** Injects the fault and returns its description, or `null` if it does not apply now (for example, if it would break the quorum). */
  readonly strike: (world: SimWorld, random: Random) => string | TemporaryFault | null;
}

export interface TemporaryFault {
  readonly did: string;
  readonly forMs: number;
}

/** Injects a fault and logs it. Returns its description, or `null` if it cannot be injected now. */
export function inject(fault: Fault, world: SimWorld, random: Random): string | null {
  const outcome = fault.strike(world, random);
  if (outcome === null) return null;
  const { did, ...details } = typeof outcome === 'string' ? { did: outcome } : outcome;
  world.log('fault', did, details);
  return did;
}

/** Calls `begin` now and `end` after a random duration within the range. Returns that duration in milliseconds. */
export function forAWhile(
  world: SimWorld,
  random: Random,
  [fromMs, toMs]: readonly [number, number],
  begin: () => void,
  end: () => void,
): number {
  const forMs = random.int(fromMs, toMs);
  begin();
  world.reconsider();
  world.clock.setTimeout(() => {
    end();
    world.reconsider();
  }, forMs);
  return forMs;
}

/** Picks a random container, other than `except`, whose loss leaves etcd a quorum; `null` if there is none. */
export function anyMember(world: SimWorld, random: Random, except: string | null = null): string | null {
  const members = world.containers.living.map(({ taskId }) => taskId).filter((taskId) => taskId !== except && world.canLose(taskId));
  return members.length === 0 ? null : random.pick(members);
}
