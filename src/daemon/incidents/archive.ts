/** The stored incidents, within their limits. Only the active daemon writes them, so it reads the index once. Calls must not overlap. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { RegentError } from '../../domain/errors.ts';
import { optionalFormats, requireKnownFormat } from '../../domain/formats.ts';
import { incidentLimits, withIncident, type Incident } from '../../domain/monitoring/incidents.ts';
import type { IncidentRecord, IncidentStore } from '../../ports/incident-store.ts';

const hourMs = 3_600_000;

/** Identifies the cluster's state well enough to tell whether the stored baseline is recent. */
export interface BaselineTag {
  readonly frameworkId: string | null;
  readonly epoch: number;
}

interface Index {
  readonly format: number;
  /** Oldest first. */
  readonly incidents: readonly Incident[];
  readonly baseline: BaselineTag | null;
  /** What is spent of the hourly budget, so that a restart does not renew it. */
  readonly written?: { readonly sinceMs: number; readonly bytes: number };
  /** The containers that were called NAME-0 at the last write, so that the next daemon keeps their labels. */
  readonly shownAsLeader?: readonly string[];
  /** Whether the daemon that wrote last was stopping on request. Absent if that is unknown. */
  readonly isStopRequested?: boolean;
}

export const isNewerFormat = (error: unknown): boolean => error instanceof RegentError && error.code === 'REGENT_UNKNOWN_FORMAT';

export class IncidentArchive {
  readonly #store: IncidentStore;
  readonly #now: () => number;
  readonly #onCorrupt: (error: unknown) => void;
  #index: Index | null = null;
  #written = { sinceMs: 0, bytes: 0 };
  #shownAsLeader: readonly string[] = [];
  #isStopRequested = false;

  /**
   * Creates an archive in this store.
   * @param onCorrupt called with the error if a record was not written by a daemon; it then counts as absent
   */
  constructor(store: IncidentStore, now: () => number, onCorrupt: (error: unknown) => void) {
    this.#store = store;
    this.#now = now;
    this.#onCorrupt = onCorrupt;
  }

  /** Makes the next call read the index again. Until this daemon is active, another one may write it. */
  forget(): void {
    this.#index = null;
  }

  /**
   * Lists the stored incidents, oldest first.
   * @throws {RegentError} `REGENT_UNKNOWN_FORMAT`, as do all other methods
   */
  async list(): Promise<readonly Incident[]> {
    return (await this.#load()).incidents;
  }

  async shownAsLeader(): Promise<readonly string[]> {
    return (await this.#load()).shownAsLeader ?? [];
  }

  async wasStopRequested(): Promise<boolean | undefined> {
    return (await this.#load()).isStopRequested;
  }

  /** Tells the next daemon that this one did not fail. */
  async saveRequestedStop(): Promise<void> {
    this.#isStopRequested = true;
    await this.#write(await this.#load(), new Map());
  }

  /** Notes the containers that are called NAME-0. They are stored with the next write. */
  noteShownAsLeader(taskIds: readonly string[]): void {
    this.#shownAsLeader = taskIds;
  }

  async recording({ id, recordingBytes }: Incident): Promise<Buffer | null> {
    return recordingBytes === 0 ? null : this.#read(id);
  }

  /** The last healthy state, unless the route has since changed more often than in one failover. */
  async baseline({ frameworkId, epoch }: BaselineTag): Promise<Buffer | null> {
    const { baseline } = await this.#load();
    return baseline?.frameworkId === frameworkId && epoch - baseline.epoch <= 2 ? this.#read('baseline') : null;
  }

  /** Stores a recording of the healthy state. Resolves to false if the hourly budget does not allow it. */
  async saveBaseline(baseline: BaselineTag, recording: Buffer): Promise<boolean> {
    const index = await this.#load();
    if (this.#spentShare() >= 0.5) return false;
    await this.#write({ ...index, baseline }, new Map([['baseline', recording]]));
    return true;
  }

  /**
   * Adds or updates an incident. The second half of the hourly budget is reserved for the recordings of finished incidents.
   *
   * @param recording `null` keeps the stored one
   */
  async save(summary: Omit<Incident, 'recordingBytes'>, recording: Buffer | null): Promise<void> {
    const index = await this.#load();
    const isAffordable = recording !== null && this.#spentShare() < (summary.outcome === 'ongoing' ? 0.5 : 1);
    const recordingBytes = isAffordable ? recording.length : (index.incidents.find(({ id }) => id === summary.id)?.recordingBytes ?? 0);
    const incidents = withIncident(index.incidents, { ...summary, recordingBytes });
    const recorded = (list: readonly Incident[]): readonly number[] => list.filter((each) => each.recordingBytes > 0).map(({ id }) => id);
    const records = new Map<IncidentRecord, Buffer | null>(isAffordable ? [[summary.id, recording]] : []);
    for (const id of recorded(index.incidents)) if (!recorded(incidents).includes(id)) records.set(id, null);
    await this.#write({ ...index, incidents }, records);
  }

  async #write(index: Index, records: Map<IncidentRecord, Buffer | null>): Promise<void> {
    // A write that times out may still be applied, so it counts too.
    for (const bytes of records.values()) this.#written.bytes += bytes?.length ?? 0;
    const next = { ...index, shownAsLeader: this.#shownAsLeader, isStopRequested: this.#isStopRequested };
    const packed = gzipSync(JSON.stringify({ ...next, written: this.#written }));
    this.#written.bytes += packed.length;
    await this.#store.writeIncidentRecords(records.set('index', packed));
    this.#index = next;
  }

  #spentShare(): number {
    if (this.#now() - this.#written.sinceMs >= hourMs) this.#written = { sinceMs: this.#now(), bytes: 0 };
    return this.#written.bytes / incidentLimits.writtenBytesPerHour;
  }

  async #load(): Promise<Index> {
    if (this.#index === null) {
      const stored = await this.#read('index');
      const empty = { format: optionalFormats.incidents, incidents: [], baseline: null };
      this.#index = stored === null ? empty : (JSON.parse(gunzipSync(stored).toString()) as Index);
      this.#written = { ...(this.#index.written ?? this.#written) };
    }
    requireKnownFormat('incidents', this.#index.format, 'the list of incidents');
    return this.#index;
  }

  #read(record: IncidentRecord): Promise<Buffer | null> {
    return this.#store.readIncidentRecord(record).catch((error: unknown) => {
      if (!(error instanceof RegentError) || error.code !== 'REGENT_STORE_CORRUPT') throw error;
      this.#onCorrupt(error);
      return null;
    });
  }
}
