/**
 * Records incidents from the inspector's feed, which is already redacted. While the cluster statechart runs, the recorder only notes
 * sequence numbers. All copying, compression and I/O happens later, from a timer, and no decision waits for it.
 */
import { createActor, type Actor, type TagsFrom } from 'xstate';
import type { Clock } from '#inspector/clock.ts';
import type { Feed } from '#inspector/feed.ts';
import type { FeedEvent, Seq } from '#inspector/feed-format.ts';
import { recordingLines } from '#inspector/recording.ts';
import type { Fault, Incident } from '../../domain/monitoring/incidents.ts';
import { Queues } from '../../domain/queues.ts';
import { shownAsLeader } from '../../inspector/display-names.ts';
import { clusterIn, gapCodes, routeIn, type ClusterFacts } from '../../inspector/facts.ts';
import { isHealthy } from '../../inspector/health.ts';
import { deriveIncident } from '../../inspector/incidents/derive.ts';
import { extend, leadUp, type Observation, type Trace } from '../../inspector/incidents/trace.ts';
import { incidentsMachine, type IncidentsEmitted } from '../../machines/monitoring/incidents.machine.ts';
import { required } from '../../machines/shared/params.ts';
import { isNewerFormat, type BaselineTag, type IncidentArchive } from './archive.ts';
import { Capture } from './capture.ts';
import { chunkOf } from './chunks.ts';
import { entryOf, restOf, type Entry } from './entry.ts';

/** How much is recorded before an incident is noticed, and before each change after a long standstill. */
const leadMs = 10_000;
/** A shorter disturbance that has no other consequence, such as one missed poll, is not stored. It would displace real incidents. */
const minUnexplainedMs = 10_000;
/** The delay of an incident's first write, which outlasts most failovers and the start of their kernels. */
const firstSaveDelayMs = 2_000;
const saveDelayMs = 1_000;
/** Each write stores the whole recording, so they become rarer as an incident lasts. */
const maxSaveIntervalMs = 15_000;
const retryMs = 5_000;
/** How many incidents wait in memory while the infra etcd is down. */
const maxUnsaved = 10;

interface Draft {
  id: number | null;
  trace: Trace;
  readonly isTakeover: boolean;
  /** What happened before the trace: under earlier daemons, or in a part that has been summed up. */
  earlier?: Entry | undefined;
  readonly capture: Capture;
  readonly openedMs: number;
  readonly tag: BaselineTag;
  /** The event after which the next capture starts; `null` if nothing has changed since the last. */
  fromSeq: Seq | null;
  /** The last event, once the incident is over. */
  toSeq: Seq | null;
  /** Whether the capture has more than the store. */
  isUnsaved: boolean;
}

export interface RecorderOptions {
  readonly feed: Feed;
  readonly clock: Clock;
  readonly archive: IncidentArchive;
  /** Called for the first of a series of failed writes. They are retried. */
  readonly onError: (error: unknown) => void;
}

export class IncidentRecorder {
  readonly #options: RecorderOptions;
  readonly #actor: Actor<typeof incidentsMachine>;
  readonly #turns = new Queues();
  /** Oldest first. Only the last can be open. */
  #drafts: Draft[] = [];
  /** About one event for each second of the last `leadMs`. */
  readonly #marks: { readonly seq: Seq; readonly atMs: number }[] = [];
  /** The event that made the cluster healthy most recently. */
  #healthySeq: Seq | null = null;
  /** What was observed since then. */
  #leadUp: Trace | null = null;
  #outline = '';
  /** The outline of the stored baseline. */
  #baselineKey = '';
  #timer: { readonly dueMs: number; readonly cancel: () => void } | null = null;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#actor = createActor(incidentsMachine, {
      clock: { setTimeout: (run, delayMs) => options.clock.after(delayMs, run), clearTimeout: (cancel: () => void) => cancel() },
    });
    this.#actor.on('*', (event) => {
      // XState treats a listener's error as unhandled, which would stop the daemon.
      try {
        this.#perform(event);
      } catch (error) {
        options.onError(error);
      }
    });
    this.#actor.start();
    options.feed.read(
      (event) => this.#note(event),
      () => undefined,
    );
  }

  /** Stores what is pending, if possible, and then reads from the archive. */
  read<T>(work: (archive: IncidentArchive) => Promise<T>): Promise<T> {
    return this.#turns.add('', async () => {
      if (!this.#is('failing')) await this.#save();
      return work(this.#options.archive);
    });
  }

  /** The faults of the incident that is open, as its entry will list them. */
  openFaults(): readonly Fault[] {
    const [open, nowMs] = [this.#open, this.#options.clock.now()];
    return (open && entryOf(deriveIncident(open.trace, nowMs), open.earlier, nowMs).faults) ?? [];
  }

  /** Stores what is pending. A standby that becomes active while all daemons are being stopped has nothing to report. */
  async stop(isRequested = false): Promise<void> {
    const isActive = !this.#is('readOnly');
    this.#actor.send({ type: 'recorder.stop' });
    this.#timer?.cancel();
    this.#drafts = this.#drafts.filter(({ id, trace }) => {
      const { faults, failovers, endMs } = deriveIncident(trace, this.#options.clock.now());
      return id !== null || endMs !== null || failovers.length > 0 || faults.some(({ code }) => code?.startsWith('container.'));
    });
    if (this.#drafts.length > 0) await this.#turns.add('', () => this.#save());
    // After a teardown this fails, because the lease is gone.
    if (isRequested && isActive) await this.#turns.add('', () => this.#options.archive.saveRequestedStop().catch(() => undefined));
  }

  #is(tag: TagsFrom<typeof incidentsMachine>): boolean {
    return this.#actor.getSnapshot().hasTag(tag);
  }

  get #open(): Draft | undefined {
    return this.#drafts.find(({ toSeq }) => toSeq === null);
  }

  #note(event: FeedEvent): void {
    const { seq, atMs } = event;
    if (atMs - (this.#marks.at(-1)?.atMs ?? -Infinity) >= 1_000) {
      this.#marks.push({ seq, atMs });
      while (atMs - (this.#marks[1]?.atMs ?? atMs) >= leadMs) this.#marks.shift();
    }
    if (event.type !== '@inspector.facts' && event.type !== '@inspector.decision') return;
    const facts = clusterIn(this.#options.feed.state);
    if (facts === null || this.#is('stopped')) return;
    const line = event.type === '@inspector.decision' ? event : undefined;
    const observation = { seq, atMs, facts, ...(line && { line }) };
    if (line?.code === 'disk.filled' && this.#is('healthy')) return this.#noteAlone(observation);
    if (this.#open === undefined) this.#leadUp = leadUp(this.#leadUp ?? [{ seq, atMs, facts }], observation);
    else this.#open.trace = extend(this.#open.trace, observation);
    if (line === undefined && !this.#noteFacts(facts)) return;

    const open = this.#open;
    if (open === undefined)
      return this.#outline === this.#baselineKey || !this.#is('healthy') ? undefined : this.#schedule(maxSaveIntervalMs);
    open.fromSeq ??= this.#leadSeq();
    this.#schedule(isHealthy(facts) ? saveDelayMs : Math.min(maxSaveIntervalMs, Math.max(firstSaveDelayMs, (atMs - open.openedMs) / 2)));
  }

  /** Records a decision that ended a user's work as an incident of its own, although the cluster stayed healthy. */
  #noteAlone(observation: Observation): void {
    const { line: _line, ...state } = observation;
    this.#begin([state, observation, state], false);
    required(this.#open, 'an open incident').toSeq = state.seq;
    this.#schedule(0);
  }

  /**
   * Notes new facts, and returns whether the change is worth recording. Routine audits change the facts too, and would crowd out the rest.
   */
  #noteFacts(facts: ClusterFacts): boolean {
    this.#actor.send({
      type: 'cluster.observed',
      condition: isHealthy(facts) ? 'healthy' : facts.tags.includes('managing') ? 'unhealthy' : 'inactive',
      hasContainers: facts.names.some((holder) => holder !== null),
    });
    const before = this.#outline;
    this.#outline = outlineOf(facts);
    return this.#outline !== before;
  }

  #perform(event: IncidentsEmitted): void {
    const { archive, feed, onError } = this.#options;
    switch (event.type) {
      case 'incident.opened':
        return this.#begin(event.isTakeover ? takeoverOf(feed) : required(this.#leadUp, 'an observation'), event.isTakeover);
      case 'incident.closed':
        required(this.#open, 'an open incident').toSeq = feed.state.seq;
        this.#leadUp = [stateOf(feed)];
        return this.#saveNow();
      case 'health.gained':
        this.#healthySeq = feed.state.seq;
        return this.#schedule(saveDelayMs);
      case 'archive.acquired':
        // This waits its turn, because a read in progress may still cache the previous daemon's index.
        return void this.#turns.add('', async () => archive.forget());
      case 'archive.failed':
        return onError(event.error);
      case 'save.retry':
        return this.#schedule(retryMs);
    }
  }

  #begin(trace: Trace, isTakeover: boolean): void {
    const { feed } = this.#options;
    const { seq, atMs, facts } = stateOf(feed);
    const fromSeq = isTakeover ? seq : Math.max(this.#leadSeq(), this.#healthySeq ?? 0);
    const progress = { id: null, fromSeq, toSeq: null, isUnsaved: false };
    const draft = { ...progress, trace, isTakeover, capture: new Capture(feed), openedMs: atMs, tag: tagOf(facts) };
    this.#drafts = [...this.#drafts, draft].slice(-maxUnsaved);
  }

  #leadSeq(): Seq {
    return this.#marks[0]?.seq ?? 0;
  }

  /** Schedules a save, unless one is due sooner. */
  #schedule(delayMs: number): void {
    const { clock } = this.#options;
    const dueMs = clock.now() + delayMs;
    if (this.#is('stopped') || (this.#timer !== null && this.#timer.dueMs <= dueMs)) return;
    this.#timer?.cancel();
    this.#timer = { dueMs, cancel: clock.after(delayMs, () => this.#saveNow()) };
  }

  #saveNow(): void {
    this.#timer?.cancel();
    this.#timer = null;
    void this.#turns.add('', () => this.#save());
  }

  async #save(): Promise<void> {
    const { archive, clock, feed } = this.#options;
    if (this.#is('readOnly')) return archive.forget();
    const facts = clusterIn(feed.state);
    if (facts !== null) archive.noteShownAsLeader(shownAsLeader(facts));
    // An incident can become worth storing through its duration alone.
    if (this.#open?.id === null) this.#schedule(saveDelayMs);
    const drafts = this.#drafts.filter(({ id, trace, isTakeover }) => id !== null || isTakeover || isWorthStoring(trace, clock.now()));
    this.#drafts = this.#drafts.filter((draft) => draft.toSeq === null || drafts.includes(draft));
    try {
      // Capture first, because the feed drops its details while the infra etcd is down.
      for (const draft of drafts) await this.#capture(draft);
      for (const draft of drafts) await this.#store(draft);
      if (this.#drafts.length === 0) await this.#storeBaseline();
      this.#actor.send({ type: 'save.succeeded' });
    } catch (error) {
      this.#actor.send({ type: 'save.failed', error, isRetriable: !isNewerFormat(error) });
    }
  }

  async #capture(draft: Draft): Promise<void> {
    const { fromSeq, toSeq } = draft;
    if (fromSeq === null) return;
    draft.fromSeq = null;
    draft.isUnsaved = true;
    await draft.capture.extend(fromSeq, toSeq ?? this.#options.feed.state.seq);
  }

  async #store(draft: Draft): Promise<void> {
    const { archive, clock } = this.#options;
    // An incident that closed during this save may have events that only the next save captures.
    const isOver = draft.toSeq !== null && draft.fromSeq === null;
    draft.id ??= await this.#identify(draft);
    const derived = deriveIncident(draft.trace, clock.now());
    const entry = entryOf(derived, draft.earlier, clock.now());
    const rest = restOf(draft.trace, derived);
    if (rest !== null) [draft.trace, draft.earlier] = [rest, entry];
    if (draft.isUnsaved) await archive.save({ id: draft.id, ...entry }, draft.capture.bytes);
    draft.isUnsaved = false;
    if (isOver) this.#drafts = this.#drafts.filter((other) => other !== draft);
  }

  /** After a takeover, continues the incident in which the previous daemon stopped, or else starts from its last healthy state. */
  async #identify(draft: Draft): Promise<number> {
    const { archive } = this.#options;
    const last = (await archive.list()).at(-1);
    if (!draft.isTakeover) await this.#closeAbandoned(last);
    else {
      const wasRequested = await archive.wasStopRequested();
      const [baseline, stop = baseline, ...rest] = draft.trace;
      draft.trace = [baseline, { ...stop, line: { ...takeoverLine, fields: wasRequested === undefined ? {} : { wasRequested } } }, ...rest];
      const ongoing = last?.outcome === 'ongoing' ? last : undefined;
      draft.earlier = ongoing;
      const stored = await (ongoing === undefined ? archive.baseline(draft.tag) : archive.recording(ongoing));
      if (stored !== null) draft.capture.continueFrom(stored);
      if (ongoing !== undefined) return ongoing.id;
    }
    return (last?.id ?? 0) + 1;
  }

  /** Marks an ongoing incident that this daemon does not continue as stopped, because it ended with `down`. */
  async #closeAbandoned(last: Incident | undefined): Promise<void> {
    if (last?.outcome === 'ongoing') await this.#options.archive.save({ ...last, outcome: 'stopped' }, null);
  }

  /** Stores the healthy state if it has changed. This happens in advance, because a daemon that loses power can store nothing. */
  async #storeBaseline(): Promise<void> {
    const { archive, feed } = this.#options;
    await this.#closeAbandoned((await archive.list()).at(-1));
    const facts = clusterIn(feed.state);
    if (facts === null || !isHealthy(facts) || this.#is('stopped')) return;
    const key = outlineOf(facts);
    if (key === this.#baselineKey) return;
    const recording = await chunkOf(recordingLines(feed, { fromSeq: feed.state.seq }) ?? []);
    if (await archive.saveBaseline(tagOf(facts), recording)) this.#baselineKey = key;
  }
}

function stateOf({ state }: Feed): Observation {
  return { seq: state.seq, atMs: state.atMs, facts: required(clusterIn(state), "the cluster's facts") };
}

const takeoverLine = { code: gapCodes.takeover, sentence: '' };

/** Begins the trace of a daemon that has just become active. None was active before, for an unknown time. */
function takeoverOf(feed: Feed): Trace {
  const state = stateOf(feed);
  return [{ ...state, facts: { ...state.facts, daemons: [] } }, { ...state, line: takeoverLine }, state];
}

function isWorthStoring(trace: Trace, nowMs: number): boolean {
  const { faults, outages, startMs, endMs } = deriveIncident(trace, nowMs);
  return outages.length > 0 || faults.some(({ code }) => code !== null) || (endMs ?? nowMs) - startMs >= minUnexplainedMs;
}

/** The parts of the facts that an operator would call a change. */
function outlineOf(facts: ClusterFacts): string {
  const { names, leader, failover, storage, masters, agents, gateways, containers } = facts;
  const members = Object.values(containers).map(({ taskId, phase, etcd, kernels }) => [taskId, phase, etcd.healthy, kernels?.length]);
  return JSON.stringify([isHealthy(facts), names, leader, routeIn(facts), failover, storage, masters.leading, agents, gateways, members]);
}

const tagOf = (facts: ClusterFacts): BaselineTag => ({ frameworkId: facts.frameworkId, epoch: routeIn(facts).epoch });
