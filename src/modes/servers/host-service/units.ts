/** The systemd units of a deployment on this host. */
import { join } from 'node:path';
import type { ServiceStatus } from '../../../domain/monitoring/host-health.ts';
import { readLedger } from '../host/ledger.ts';
import type { Placement } from '../part.ts';
import { readIfPresent } from '../parts/support.ts';
import { runProgram } from '../run-program.ts';

export type InstalledUnit = Omit<ServiceStatus, 'state'>;

export function installedUnits({ deployment: { name }, paths }: Placement): readonly InstalledUnit[] {
  const prefix = `regent-${name}-`;
  return Object.values(readLedger(paths))
    .flatMap(({ units }) => Object.keys(units))
    .map((unit) => ({ name: unit.slice(prefix.length, unit.lastIndexOf('.')), unit }));
}

/** Reads the states of the installed services. Omits a service that a socket or a timer starts, unless it has failed. */
export async function unitStates(placement: Placement): Promise<readonly ServiceStatus[]> {
  const units = installedUnits(placement);
  if (units.length === 0) return [];
  const shown = await runProgram('systemctl', ['show', '--property=ActiveState', '--value', ...units.map(({ unit }) => unit)]);
  const states = shown.trim().split(/\s+/);
  const startsAtBoot = (unit: string): boolean => /^WantedBy=/m.test(readIfPresent(join(placement.paths.units, unit)));
  const all = units.map((unit, index) => ({ ...unit, state: states[index] ?? 'unknown' }));
  return [...Map.groupBy(all, ({ name }) => name).values()].flatMap(
    (group) => group.find(({ state }) => state === 'failed') ?? group.find(({ unit }) => startsAtBoot(unit)) ?? [],
  );
}
