/** Measures the load on the daemon's host. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { pressureBetween, type LoadCounters } from '../domain/monitoring/host-load.ts';
import type { Pause } from './etcd.actors.ts';

/** Reports only intervals with pressure, so a quiet host causes no statechart events. */
export function defineWatchPressureActor(read: () => LoadCounters, pause: Pause) {
  return fromCallback<AnyEventObject, { everyMs: number }, AnyEventObject>(({ input, sendBack }) => {
    const controller = new AbortController();
    const watch = async (): Promise<void> => {
      for (let before = read(); !controller.signal.aborted;) {
        await pause(input.everyMs, controller.signal);
        const after = read();
        const pressure = pressureBetween(before, after);
        if (pressure !== null) sendBack({ type: 'pressure.measured', ...pressure });
        before = after;
      }
    };
    watch().catch(() => undefined);
    return () => controller.abort();
  });
}
