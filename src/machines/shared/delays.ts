/** The named delays of the statecharts, and the state that retries after one. */
import type { StateMeta } from './labels.ts';
import { limits } from './limits.ts';

type DelayName = Extract<keyof typeof limits, `${string}Ms`>;

/**
 * The `delays` of a setup, each named after its limit. XState fires a delay that the setup lacks at once, so the structure test compares
 * these names with those that the chart uses.
 */
export function delaysOf<Name extends DelayName>(...names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, limits[name] as number])) as Record<Name, number>;
}

/** A state that waits after a failed attempt and then takes `transition`, which usually leads back to the state that failed. */
export function retryState<const Transition, Delay extends DelayName = 'retryMs'>(
  transition: Transition,
  meta?: StateMeta,
  delay?: Delay,
): { meta?: StateMeta; after: Record<NoInfer<Delay>, NoInfer<Transition>> } {
  return { ...(meta && { meta }), after: { [delay ?? 'retryMs']: transition } as Record<Delay, Transition> };
}
