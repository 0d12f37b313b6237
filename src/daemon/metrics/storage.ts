/** The metrics of Regent's own replicated storage. */
import type { HostReport } from '../../domain/monitoring/host-health.ts';
import type { Scrape } from '../../util/metrics-registry.ts';

export interface ReplicaReading {
  readonly host: string;
  /** `null` if the host does not respond. */
  readonly replica: HostReport['brick'];
  readonly space: NonNullable<HostReport['space']> | null;
}

/** @param read resolves to `null` if the share is not replicated by Regent */
export const storageCollector = (read: () => Promise<readonly ReplicaReading[] | null>) => async (): Promise<(scrape: Scrape) => void> => {
  const readings = (await read()) ?? [];
  // The fullest store decides when writes fail.
  const [space] = readings.flatMap((each) => each.space ?? []).toSorted((one, other) => one.freeBytes - other.freeBytes);
  return (scrape) => {
    scrape.gauge(
      'regent_storage_replica_online',
      "Whether a host's replica of the storage is online.",
      readings.map(({ host, replica }) => [{ host }, replica?.isOnline === true]),
    );
    scrape.gauge(
      'regent_storage_heal_pending_entries',
      "Objects that a host's replica coordinates, and that lack a copy.",
      readings.flatMap(({ host, replica }) => (replica?.isOnline === true ? [[{ host }, replica.pendingHeals]] : [])),
    );
    scrape.gauge('regent_storage_size_bytes', 'The space that files may use in the storage.', space?.totalBytes);
    scrape.gauge('regent_storage_free_bytes', 'The part of that space that is free.', space?.freeBytes);
  };
};
