/** Read access to the stored incidents, for the inspector and the API. */
import type { Archive } from '#inspector/archive.ts';
import type { Clock } from '#inspector/clock.ts';
import type { Feed } from '#inspector/feed.ts';
import type { Incident } from '../../domain/monitoring/incidents.ts';
import type { IncidentRecorder } from './recorder.ts';
import { replayOf } from './replay.ts';

/** A page makes three requests for a recording in quick succession. */
const cacheMs = 5_000;

export class IncidentLibrary implements Archive {
  readonly #recorder: IncidentRecorder;
  readonly #clock: Clock;
  #cached: { readonly id: string; readonly feed: Promise<Feed | null>; readonly cancel: () => void } | null = null;

  constructor(recorder: IncidentRecorder, clock: Clock) {
    this.#recorder = recorder;
    this.#clock = clock;
  }

  /** Lists the incidents, oldest first. */
  list(): Promise<readonly Incident[]> {
    return this.#recorder.read((archive) => archive.list());
  }

  open(id: string): Promise<Feed | null> {
    if (this.#cached?.id !== id) {
      this.#cached?.cancel();
      this.#cached = { id, feed: this.#replay(id), cancel: this.#clock.after(cacheMs, () => (this.#cached = null)) };
    }
    return this.#cached.feed;
  }

  async #replay(id: string): Promise<Feed | null> {
    const { incident, stored } = await this.#recorder.read(async (archive) => {
      const found = (await archive.list()).find((each) => String(each.id) === id);
      return { incident: found, stored: found === undefined ? null : await archive.recording(found) };
    });
    return incident === undefined || stored === null ? null : replayOf(incident, stored);
  }
}
