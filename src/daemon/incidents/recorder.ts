/**
 * Records incidents from the inspector's feed, which is already redacted. While the statechart runs, it only notes sequence numbers. All
 * copying, compression and I/O happens later, from a timer, and no decision waits for it.
 */
import type { Clock } from '#inspector/clock.ts';
import type { Feed } from '#inspector/feed.ts';
import type { FeedEvent, Seq } from '#inspector/feed-format.ts';
import { recordingLines } from '#inspector/recording.ts';
import type { Incident } from '../../domain/monitoring/incidents.ts';
import { Queues } from '../../domain/queues.ts';
import { shownAsLeader } from '../../inspector/display-names.ts';
import { clusterIn, routeIn, type ClusterFacts } from '../../inspector/facts.ts';
import { isHealthy } from '../../inspector/health.ts';
import { isNewerFormat, type BaselineTag, type IncidentArchive } from './archive.ts';
import { Capture } from './capture.ts';
import { chunkOf } from './chunks.ts';
import { IncidentSummary } from './summary.ts';

/** How much is recorded before an incident is noticed, and before each change after a long standstill. */
const leadMs = 10_000;
/** The delay of the first write, which most failovers do not last. An incident also ends only after this much health. */
const settleMs = 1_000;
/** Each write stores the whole recording, so they become rarer as an incident lasts. */
const maxSaveIntervalMs = 15_000;
const retryMs = 5_000;
/** How many incidents wait in memory while the infra etcd is down. */
const maxUnsaved = 10;

interface Draft {
  id: number | null;
  readonly summary: IncidentSummary;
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
  readonly #turns = new Queues();
  /** Oldest first. Only the last can be open. */
  #drafts: Draft[] = [];
  /** About one event for each second of the last `leadMs`. */
  readonly #marks: { readonly seq: Seq; readonly atMs: number }[] = [];
  #hasServed = false;
  #hasSaved = false;
  /** The event that made the cluster healthy most recently. */
  #healthySeq: Seq | null = null;
  #wasHealthy = false;
  #outline = '';
  /** The outline of the stored baseline. */
  #baselineKey = '';
  #timer: { readonly dueMs: number; readonly cancel: () => void } | null = null;
  #isFailing = false;
  #isStopped = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
    options.feed.read(
      (event) => this.#note(event),
      () => undefined,
    );
  }

  /** Stores what is pending, if possible, and then reads from the archive. */
  read<T>(work: (archive: IncidentArchive) => Promise<T>): Promise<T> {
    return this.#turns.add('', async () => {
      if (!this.#isFailing) await this.#save();
      return work(this.#options.archive);
    });
  }

  /** Stores what is pending. A standby that becomes active while all daemons are being stopped has nothing to report. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#drafts = this.#drafts.filter(({ id, summary }) => id !== null || summary.hasLoss || summary.recoveredMs !== null);
    if (this.#drafts.length > 0) await this.#turns.add('', () => this.#save());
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
    if (facts === null || this.#isStopped) return;
    if (event.type === '@inspector.decision') this.#open?.summary.noteDecision(event);
    else if (!this.#noteFacts(facts, seq, atMs)) return;

    const open = this.#open;
    if (open === undefined) return this.#outline === this.#baselineKey || !this.#wasHealthy ? undefined : this.#schedule(maxSaveIntervalMs);
    open.fromSeq ??= this.#leadSeq();
    const isRecovered = open.summary.recoveredMs !== null;
    this.#schedule(isRecovered ? settleMs : Math.min(maxSaveIntervalMs, Math.max(settleMs, (atMs - open.openedMs) / 2)));
  }

  /** Returns whether the change is worth recording. Routine audits change the facts too, and would crowd out the rest. */
  #noteFacts(facts: ClusterFacts, seq: Seq, atMs: number): boolean {
    const isWell = isHealthy(facts);
    // A pause or a teardown is no incident, and neither is the first start.
    if (this.#open === undefined && facts.state.startsWith('serving')) {
      const isTakeover = !this.#hasServed && facts.names.some((holder) => holder !== null);
      if (isTakeover || (!isWell && this.#healthySeq !== null)) this.#begin(facts, seq, atMs, isTakeover);
      this.#hasServed = true;
    }
    this.#open?.summary.noteFacts(facts, atMs);
    if (isWell && !this.#wasHealthy) {
      this.#healthySeq = seq;
      this.#schedule(settleMs);
    }
    this.#wasHealthy = isWell;
    const before = this.#outline;
    this.#outline = outlineOf(facts);
    return this.#outline !== before;
  }

  #begin(facts: ClusterFacts, seq: Seq, atMs: number, isTakeover: boolean): void {
    const { feed } = this.#options;
    const summary = new IncidentSummary(facts, atMs, isTakeover);
    // A decision is logged before its consequences show in the facts.
    for (const decision of feed.state.decisions)
      if (decision.seq > (this.#healthySeq ?? seq) && atMs - decision.atMs <= settleMs) summary.noteDecision(decision);
    const fromSeq = isTakeover ? seq : Math.max(this.#leadSeq(), this.#healthySeq ?? 0);
    const draft = {
      id: null,
      summary,
      capture: new Capture(feed),
      openedMs: atMs,
      tag: tagOf(facts),
      fromSeq,
      toSeq: null,
      isUnsaved: false,
    };
    this.#drafts = [...this.#drafts, draft].slice(-maxUnsaved);
  }

  #leadSeq(): Seq {
    return this.#marks[0]?.seq ?? 0;
  }

  /** Keeps a timer that is due sooner. */
  #schedule(delayMs: number): void {
    const { clock } = this.#options;
    const dueMs = clock.now() + delayMs;
    if (this.#isStopped || (this.#timer !== null && this.#timer.dueMs <= dueMs)) return;
    this.#timer?.cancel();
    const cancel = clock.after(delayMs, () => {
      this.#timer = null;
      void this.#turns.add('', () => this.#save());
    });
    this.#timer = { dueMs, cancel };
  }

  async #save(): Promise<void> {
    const { archive, clock, feed, onError } = this.#options;
    if (!this.#hasSaved) archive.forget();
    if (!this.#hasServed) return;
    this.#hasSaved = true;
    const facts = clusterIn(feed.state);
    if (facts !== null) archive.noteShownAsLeader(shownAsLeader(facts));
    const open = this.#open;
    if (open !== undefined) {
      const healthyForMs = clock.now() - (open.summary.recoveredMs ?? Infinity);
      if (healthyForMs >= settleMs) open.toSeq = feed.state.seq;
      else if (healthyForMs >= 0) this.#schedule(settleMs - healthyForMs);
      else if (open.id === null) this.#schedule(settleMs);
    }
    this.#drafts = this.#drafts.filter(({ id, toSeq, summary }) => toSeq === null || id !== null || summary.isWorthStoring(clock.now()));
    const drafts = this.#drafts.filter(({ id, summary }) => id !== null || summary.isWorthStoring(clock.now()));
    try {
      // Capture first, because the feed drops its details while the infra etcd is down.
      for (const draft of drafts) await this.#capture(draft);
      for (const draft of drafts) await this.#store(draft);
      if (this.#open === undefined) await this.#storeBaseline();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) onError(error);
      this.#isFailing = true;
      if (!isNewerFormat(error)) this.#schedule(retryMs);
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
    const isOver = draft.toSeq !== null;
    draft.id ??= await this.#identify(draft);
    if (draft.isUnsaved) await archive.save({ id: draft.id, ...draft.summary.at(clock.now()) }, draft.capture.bytes);
    draft.isUnsaved = false;
    if (isOver) this.#drafts = this.#drafts.filter((other) => other !== draft);
  }

  /** After a takeover, continues the incident in which the previous daemon stopped, or else starts from its last healthy state. */
  async #identify({ summary, capture, tag }: Draft): Promise<number> {
    const { archive } = this.#options;
    const last = (await archive.list()).at(-1);
    if (!summary.isTakeover) await this.#closeAbandoned(last);
    else {
      summary.earlier = last?.outcome === 'ongoing' ? last : undefined;
      const stored = await (summary.earlier === undefined ? archive.baseline(tag) : archive.recording(summary.earlier));
      if (stored !== null) capture.continueFrom(stored);
    }
    return summary.earlier?.id ?? (last?.id ?? 0) + 1;
  }

  /** An incident that is stored as ongoing, and that this daemon does not continue, ended with `down`. */
  async #closeAbandoned(last: Incident | undefined): Promise<void> {
    if (last?.outcome === 'ongoing') await this.#options.archive.save({ ...last, outcome: 'stopped' }, null);
  }

  /** A daemon that loses its power can store nothing, so it stores the healthy state in advance, whenever that has changed. */
  async #storeBaseline(): Promise<void> {
    const { archive, feed } = this.#options;
    await this.#closeAbandoned((await archive.list()).at(-1));
    const facts = clusterIn(feed.state);
    if (facts === null || !isHealthy(facts) || this.#isStopped) return;
    const key = outlineOf(facts);
    if (key === this.#baselineKey) return;
    const recording = await chunkOf(recordingLines(feed, { fromSeq: feed.state.seq }) ?? []);
    if (await archive.saveBaseline(tagOf(facts), recording)) this.#baselineKey = key;
  }
}

/** The parts of the facts that an operator would call a change. */
function outlineOf(facts: ClusterFacts): string {
  const { names, leader, failover, storage, masters, agents, gateways, containers } = facts;
  const members = Object.values(containers).map(({ taskId, phase, etcd, kernels }) => [taskId, phase, etcd.healthy, kernels?.length]);
  return JSON.stringify([isHealthy(facts), names, leader, routeIn(facts), failover, storage, masters.leading, agents, gateways, members]);
}

const tagOf = (facts: ClusterFacts): BaselineTag => ({ frameworkId: facts.frameworkId, epoch: routeIn(facts).epoch });
