/** Measures the load on the daemon's host. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { errorMessageOf } from '../domain/errors.ts';
import { pressureOf, pressureWindow, type LoadCounters } from '../domain/monitoring/host-load.ts';
import type { Pause } from './etcd.actors.ts';

/** Reports only intervals with pressure, so a quiet host causes no statechart events, and the first of consecutive failures. */
export function defineWatchPressureActor(read: () => LoadCounters, pause: Pause) {
  return fromCallback<AnyEventObject, { everyMs: number }, AnyEventObject>(({ input, sendBack }) => {
    const controller = new AbortController();
    const watch = async (): Promise<void> => {
      let [readings, hasFailed]: [readonly LoadCounters[], boolean] = [[], false];
      while (!controller.signal.aborted) {
        try {
          readings = [...readings, read()].slice(-pressureWindow);
          hasFailed = false;
          const pressure = pressureOf(readings);
          if (pressure !== null) sendBack({ type: 'pressure.measured', ...pressure });
        } catch (error) {
          if (!hasFailed) sendBack({ type: 'pressure.failed', error: errorMessageOf(error) });
          hasFailed = true;
        }
        await pause(input.everyMs, controller.signal);
      }
    };
    // Only the pause can reject, when the actor is stopped.
    watch().catch(() => undefined);
    return () => controller.abort();
  });
}
