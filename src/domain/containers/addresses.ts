import type { ContainerReport, ContainerReports } from './container-reports.ts';
import type { NameTable } from './naming.ts';

/** Container address (IPv4, dotted) by task id. */
export type Addresses = Readonly<Record<string, string>>;

/**
 * Returns the container addresses after `report`: those of live containers, and of dead ones that still hold a hostname. Calico assigns an
 * address to one container at a time, so a new container takes it from the previous owner, even if that one is not yet reported dead.
 *
 * @param reports the reports before `report`
 */
export function rememberAddresses(known: Addresses, names: NameTable, reports: ContainerReports, report: ContainerReport): Addresses {
  const living = [...Object.values(reports).filter(({ slot }) => slot !== report.slot), report].flatMap(({ taskId, address, phase }) =>
    address === null || phase === 'lost' ? [] : [{ taskId, address }],
  );
  const addresses: Record<string, string> = {};
  for (const holder of names) {
    const address = holder === null ? undefined : known[holder];
    if (holder !== null && address !== undefined && !living.some((other) => other.address === address)) addresses[holder] = address;
  }
  const former = reports[report.slot];
  const isNew = former?.taskId !== report.taskId || former.address !== report.address;
  for (const { taskId, address } of living) {
    const claimants = living.filter((other) => other.address === address);
    const owner =
      (isNew ? claimants.find((other) => other.taskId === report.taskId) : undefined) ??
      claimants.find((other) => known[other.taskId] === address) ??
      claimants[0];
    if (owner?.taskId === taskId) addresses[taskId] = address;
  }
  return addresses;
}
