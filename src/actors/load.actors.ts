/** Measures the load on the daemon's host. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { pressureOf, pressureWindow, type LoadCounters } from '../domain/monitoring/host-load.ts';
import type { Pause } from './etcd.actors.ts';

/** Reports only intervals with pressure, so a quiet host causes no statechart events. */
export function defineWatchPressureActor(read: () => LoadCounters, pause: Pause) {
  return fromCallback<AnyEventObject, { everyMs: number }, AnyEventObject>(({ input, sendBack }) => {
    const controller = new AbortController();
    const watch = async (): Promise<void> => {
      for (let readings = [read()]; !controller.signal.aborted;) {
        await pause(input.everyMs, controller.signal);
        readings = [...readings, read()].slice(-pressureWindow);
        const pressure = pressureOf(readings);
        if (pressure !== null) sendBack({ type: 'pressure.measured', ...pressure });
      }
    };
    watch().catch(() => undefined);
    return () => controller.abort();
  });
}
