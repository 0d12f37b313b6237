/** The list of incidents, the cluster's last healthy state, the outbox of notifications, or the recording of the incident with this id. */
export type IncidentRecord = 'index' | 'baseline' | 'notifications' | number;

/** Encrypted and authenticated records in the infra etcd, which outlive `down`. */
export interface IncidentStore {
  /**
   * Reads an incident record, or resolves to `null` if it is absent.
   * @throws {RegentError} `REGENT_STORE_CORRUPT` if no daemon of this cluster wrote it
   */
  readIncidentRecord(record: IncidentRecord): Promise<Buffer | null>;
  /** Writes atomically, and only for the active daemon. `null` deletes a record. */
  writeIncidentRecords(records: ReadonlyMap<IncidentRecord, Buffer | null>): Promise<void>;
}
