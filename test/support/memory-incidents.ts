import type { IncidentRecord, IncidentStore } from '../../src/ports/incident-store.ts';

/** Records of incidents that last as long as the test. */
export class MemoryIncidents implements IncidentStore {
  readonly records = new Map<IncidentRecord, Buffer>();
  writtenBytes = 0;
  isDown = false;

  async readIncidentRecord(record: IncidentRecord): Promise<Buffer | null> {
    if (this.isDown) throw new Error('unreachable');
    return this.records.get(record) ?? null;
  }

  async writeIncidentRecords(records: ReadonlyMap<IncidentRecord, Buffer | null>): Promise<void> {
    if (this.isDown) throw new Error('unreachable');
    for (const [record, bytes] of records) {
      this.writtenBytes += bytes?.length ?? 0;
      if (bytes === null) this.records.delete(record);
      else this.records.set(record, bytes);
    }
  }
}
