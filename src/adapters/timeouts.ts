/** Lets the adapters' own timeouts follow the load of the host. Only the daemon measures it; in other programs they stay as they are. */
import type { Stretch } from '../domain/monitoring/host-load.ts';

let source: Stretch | undefined;

/** The length that a timeout has under the present load. */
export const stretch: Stretch = (ms) => source?.(ms) ?? ms;

export function stretchAdapterTimeouts(by: Stretch | undefined): void {
  source = by;
}
