/**
 * Compares what `up` made of the machine with what is there, and makes what is missing again by what made it: other programs (a
 * network manager, a firewall that was loaded anew, a clean-up by hand) take away links, addresses, rules, mounts and settings.
 *
 * It works under the rig's lock and only where that is free, so it never works against an `up` or a `down`.
 */
import { RegentError } from '../domain/errors.ts';
import { createEvent, type RegentEvent, type ReportEvent } from '../domain/events/catalog.ts';
import { makeAgentFolders, missingMounts } from './agent-mounts.ts';
import { servicesFolder, type RigDescription } from './description.ts';
import { letThroughFirewall } from './firewall.ts';
import { journalOf, type Journal } from './journal.ts';
import { machineLock, withLock } from './lock.ts';
import { missingOnMachine, prepareMachine } from './machine.ts';
import { makeNetwork, missingInNetwork } from './network.ts';
import { keepShares } from './storage.ts';

/** Between two looks, in milliseconds: each costs a few short processes. */
const lookEveryMs = 4_000;

/** Runs until the process exits. Reports each repair, and each distinct failure once. */
export function keepMade(rig: RigDescription, report: ReportEvent, journal: Journal = journalOf(rig.name)): void {
  let trouble = '';
  const suspects = new Set<number>();
  const repeat = async (): Promise<void> => {
    try {
      for (const event of await putBack(rig, journal, suspects)) report(event);
      trouble = '';
    } catch (error) {
      const reason = error instanceof RegentError ? `${error.message}. ${error.next ?? ''}` : String(error);
      if (reason !== trouble) report(createEvent('host.repair_failed', { reason }));
      trouble = reason;
    }
    setTimeout(() => void repeat(), lookEveryMs);
  };
  void repeat();
}

/** @returns an event for each repair */
export async function putBack(rig: RigDescription, journal: Journal, suspects: Set<number>): Promise<readonly RegentEvent[]> {
  try {
    return await withLock(rig.name, 0, async () => {
      const missing = [...missingOnMachine(), ...(await missingInNetwork(rig)), ...missingMounts(rig)];
      if (missing.length > 0) {
        await withLock(machineLock, 5_000, () => Promise.resolve(prepareMachine()));
      }
      const opened = missing.length > 0 ? await makeNetwork(rig, journal, false) : await letThroughFirewall(rig, journal, false);
      if (missing.length > 0) await makeAgentFolders(rig, journal);
      const remounted = await keepShares(rig, servicesFolder(rig), suspects);
      return [
        ...missing.map((resource) => createEvent('host.resource_restored', { resource })),
        ...opened.map((chain) => createEvent('host.firewall_reopened', { chain })),
        ...remounted.map((agent) => createEvent('host.share_remounted', { agent })),
      ];
    });
  } catch (error) {
    // An `up` or a `down` is at work, and will see to it.
    if (error instanceof RegentError && error.code === 'REGENT_BUSY') return [];
    throw error;
  }
}
