/**
 * Decides whether the daemon's host is overloaded. An observer that waits for the CPU or the disk cannot tell a slow container from a
 * failed one, so its timeouts are stretched, and the cluster chart defers the evictions that rest on them.
 */
import { sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import type { Pressure } from '../../domain/monitoring/host-load.ts';
import { delaysOf } from '../shared/delays.ts';
import type { LoadChanged, PressureFailed, PressureMeasured } from '../shared/events.ts';
import { stable, waiting, type StateMeta } from '../shared/labels.ts';
import { limits } from '../shared/limits.ts';
import { withEvent } from '../shared/params.ts';
import { reported, reportError } from '../shared/report.ts';
import { callbackSlot } from '../shared/slots.ts';

const normalLabel = stable({ name: 'load is normal' });

export const loadMachine = setup({
  types: { events: {} as PressureMeasured | PressureFailed, meta: {} as StateMeta, tags: {} as 'overloaded' },
  actors: { watchPressure: callbackSlot<{ everyMs: number }>('watchPressure') },
  actions: {
    notify: sendParent((_, isOverloaded: boolean): LoadChanged => ({ type: 'load.changed', isOverloaded })),
    report: sendParent((_, event: RegentEvent) => reported(event)),
    warn: sendParent((_, { resource, waitMsPerS }: Pressure) => reported(createEvent('host.overloaded', { resource, waitMsPerS }))),
  },
  guards: { isSevere: (_, { isSevere }: Pressure) => isSevere },
  delays: delaysOf('overloadHoldMs', 'overloadWarnAgainMs'),
}).createMachine({
  id: 'load',
  invoke: {
    id: 'watchPressure',
    src: 'watchPressure',
    input: { everyMs: limits.loadSampleMs },
    onError: { actions: reportError('host.load_unknown') },
  },
  on: { 'pressure.failed': { actions: reportError('host.load_unknown') } },
  initial: 'normal',
  states: {
    normal: {
      meta: normalLabel,
      on: { 'pressure.measured': { guard: withEvent('isSevere'), target: 'overloaded', actions: withEvent('warn') } },
    },
    overloaded: {
      meta: waiting("the load on the daemon's host to fall", "Reduce the host's CPU or disk load.", { name: 'host overloaded' }),
      tags: 'overloaded',
      entry: { type: 'notify', params: true },
      exit: { type: 'notify', params: false },
      initial: 'awaitingRelief',
      states: {
        awaitingRelief: {
          description: 'The overload outlasts the pressure, so that the containers can catch up.',
          on: { 'pressure.measured': { target: 'awaitingRelief', reenter: true } },
          after: { overloadHoldMs: '#load.recovered' },
        },
      },
    },
    recovered: {
      meta: normalLabel,
      description: 'An overload that returns soon is not reported again.',
      on: { 'pressure.measured': { guard: withEvent('isSevere'), target: 'overloaded' } },
      after: { overloadWarnAgainMs: 'normal' },
    },
  },
});
