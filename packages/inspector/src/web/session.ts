/**
 * The page's state: the store, and the selected moment, view, actor and filters. It is one object outside React. Subscribers are notified
 * of feed updates at most ten times a second, and of user actions immediately.
 */
import { useSyncExternalStore } from 'react';
import type { FeedEvent, HelloMessage, MachineDefinition, Seq, SessionId } from '../feed-format.ts';
import { parsePlace, placeIn, sayPlace, type Filter, type Place } from './model/place.ts';
import type { Moment } from './model/moment.ts';
import { Store, type Entry } from './model/store.ts';
import { plugin } from './plugin.ts';

/** The minimum interval between renders that the feed causes. */
const drawEveryMs = 100;
/** The interval at which durations and countdowns refresh while no events arrive. */
const clockEveryMs = 500;
const noticeMs = 6_000;

/** `refused`: the server responds, but no longer accepts the page's cookie. */
export type Connection = 'connecting' | 'live' | 'lost' | 'refused' | 'recording';

export class Session {
  store = new Store();
  hello: HelloMessage | null = null;
  connection: Connection = 'connecting';
  /** Whether the history from before the page was opened is still loading. */
  readingPast = true;
  /** Called when the user leaves the live view. */
  onPast: () => void = () => {};
  /** The toast's text, for errors and status messages. Screen readers announce it. */
  notice = '';
  place: Place;
  /** A selected time between two events, which refines the selected moment. */
  cursor: { readonly seq: Seq; readonly atMs: number } | null = null;
  /** The URL fragment as this object last read or wrote it. */
  #hash = location.hash;
  dialog: 'help' | 'export' | 'control' | 'search' | null = null;
  /** The program's last reported time, the browser's time at that moment, and the speed of the program's clock. */
  #told = { nowMs: 0, oursMs: 0, speed: 1 };
  #version = 0;
  #noticeTimer: number | undefined;
  #moment: Moment;
  readonly #listeners = new Set<() => void>();
  #drawnAtMs = 0;
  #drawing: number | null = null;

  constructor() {
    this.place = parsePlace(location.hash);
    this.#moment = this.#momentNow();
    addEventListener('hashchange', () => this.#follow());
    setInterval(() => {
      if (this.isLive && this.connection === 'live' && !document.hidden) this.#draw();
    }, clockEveryMs);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  readonly version = (): number => this.#version;

  get isLive(): boolean {
    return this.place.moment === null;
  }

  get moment(): Moment {
    return this.#moment;
  }

  // ---- feed updates ----------------------------------------------------------------------------------------------------------

  greet(hello: HelloMessage): void {
    const isNewRun = this.hello !== null && this.hello.run !== hello.run;
    this.hello = hello;
    this.#told = { nowMs: hello.nowMs, oursMs: Date.now(), speed: hello.demo?.speed ?? 1 };
    this.connection = hello.live ? 'live' : 'recording';
    document.title = `${hello.title} – ${plugin.title}`;
    this.#enter(parsePlace(location.hash));
    if (isNewRun) this.begin(new Store());
    this.changed();
  }

  /** Following a link changes the URL before `hashchange` fires. Call this before writing the URL, so that the link is not overwritten. */
  #follow(): void {
    if (location.hash !== this.#hash) this.#enter(parsePlace(location.hash));
  }

  #write(place: Place, how: 'pushState' | 'replaceState'): void {
    const hash = sayPlace(place);
    // A redundant history entry would also cancel a navigation that is in progress.
    if (hash !== location.hash) history[how](null, '', hash === '' ? `${location.pathname}${location.search}` : hash);
    this.#hash = location.hash;
  }

  /** Navigates to the place that a link names, except for moments that are not in this run. */
  #enter(place: Place): void {
    const { moment, pin, run } = place;
    const isAhead = this.hello !== null && moment !== null && moment > Math.max(this.hello.newestSeq, this.store.seq);
    const here = this.hello === null ? place : placeIn(isAhead ? { ...place, moment: null } : place, this.hello.run);
    // Replace the link's history entry. Otherwise Back would return to the link, which would redirect here again.
    this.#write(here, 'replaceState');
    this.go(here);
    // A link that names no run is treated as a link into this one.
    const isOtherRun = this.hello !== null && run !== null && run !== this.hello.run;
    if (isOtherRun && moment !== null) this.say('That moment belongs to another run. Showing the live view.');
    else if (isOtherRun && pin !== null) this.say('The pinned moment belongs to another run and cannot be compared.');
    else if (isAhead) this.say('This run has not reached that moment. Showing the live view.');
  }

  /** Replaces the store, with one for a new run or one that includes the history. The selected moment is kept. */
  begin(store: Store): void {
    this.store = store;
    this.changed();
  }

  define(definition: MachineDefinition): void {
    this.store.definitions.set(definition.id, definition);
  }

  add(events: readonly FeedEvent[]): void {
    for (const event of events) this.store.add(event);
    this.changed();
  }

  /** Resynchronizes with the program's clock, from which the browser's would drift in a page that stays open for days. */
  hear(nowMs: number): void {
    this.#told = { nowMs, oursMs: Date.now(), speed: this.#told.speed };
  }

  /** Records the new speed of a simulation's clock. */
  timeGoes(speed: number, nowMs: number): void {
    this.#told = { nowMs, oursMs: Date.now(), speed };
    this.changed();
  }

  connected(connection: Connection): void {
    this.connection = connection;
    this.#tell();
  }

  // ---- user actions ------------------------------------------------------------------------------------------------------------

  /** @param isStep whether this is one of many small moves in time, which add no browser history entry */
  go(change: Partial<Place>, isStep = false): void {
    this.#follow();
    const wasLive = this.isLive;
    const before = this.place;
    this.place = { ...this.place, ...change };
    if (this.hello !== null) this.place = placeIn(this.place, this.hello.run);
    if (this.cursor?.seq !== this.place.moment) this.cursor = null;
    if (wasLive && !this.isLive) this.onPast();
    const { view, actor, moment } = this.place;
    const isJump = view !== before.view || actor !== before.actor || wasLive !== this.isLive || (moment !== before.moment && !isStep);
    if (sayPlace(this.place) !== this.#hash) this.#write(this.place, isJump ? 'pushState' : 'replaceState');
    this.#tell();
  }

  show(view: string): void {
    this.go({ view });
  }

  /** The selected actor, if it had already stopped when it was selected. The page then does not switch to its successor. */
  endedChoice: SessionId | null = null;

  /** Shows an actor's statechart, and optionally selects a state. */
  look(actor: SessionId, state: string | null = null): void {
    const track = this.store.tracks.get(actor);
    this.endedChoice = track !== undefined && (this.store.endOf(track) ?? Infinity) <= this.moment.position ? actor : null;
    this.go({ view: 'chart', actor, state });
  }

  filter(change: Partial<Filter>): void {
    this.go({ filter: { ...this.place.filter, ...change } });
  }

  /** Selects the moment right after an event. `null` selects the live view. */
  travel(seq: Seq | null, isStep = false): void {
    this.cursor = null;
    this.go({ moment: seq, span: this.#spanWith(seq) }, isStep);
  }

  /** Selects a time, which shows the state after the last event before it. */
  seek(atMs: number, change: Partial<Place> = {}): void {
    this.#follow();
    const { store } = this;
    const seq = store.entries.at(store.positionAt(atMs))?.seq ?? store.seq;
    this.cursor = { seq, atMs };
    this.go({ ...change, moment: seq }, true);
  }

  /** The zoomed range after a move: it is centred on a moment that lies outside it, and reset if that is the live view. */
  #spanWith(seq: Seq | null): Place['span'] {
    const { store } = this;
    const { span } = this.place;
    if (span === null) return null;
    const atMs = seq === null ? store.atMs : (store.entries.at(store.positionOf(seq))?.atMs ?? store.atMs);
    const [fromMs, toMs] = span;
    if (atMs >= fromMs && atMs <= toMs) return span;
    const halfMs = (toMs - fromMs) / 2;
    return seq === null ? null : [atMs - halfMs, atMs + halfMs];
  }

  /** Moves to the previous or next entry that passes the filters. Stepping past the last one returns to the live view. */
  step(direction: 1 | -1, wanted: (entry: Entry) => boolean = (entry) => this.isWanted(entry)): void {
    const { store, position } = this.#moment;
    if (this.isLive && direction === 1) return;
    // From the live view, the first step back selects the newest event itself.
    const from = this.isLive ? store.entries.end : position;
    const next = store.next(from, direction, wanted);
    if (next === null) {
      if (direction === 1 && this.connection === 'live') this.travel(null);
      return;
    }
    this.travel(store.entries.at(next)?.seq ?? null, true);
  }

  stepFailure(direction: 1 | -1): void {
    this.step(direction, (entry) => this.store.isFailure(entry));
  }

  /** Whether an entry passes the filters. */
  isWanted(entry: Entry): boolean {
    const { failures, about, kind } = this.place.filter;
    if (entry.type === 'gap') return entry.count > 0 && about === null && kind === null;
    if (failures && !this.store.isFailure(entry)) return false;
    if (about !== null && !this.#isAbout(entry, about)) return false;
    if (kind !== null) {
      const type = entry.type === '@xstate.event' ? entry.event.type : entry.type === '@xstate.snapshot' ? entry.eventType : entry.type;
      if (!type.startsWith(kind)) return false;
    }
    return true;
  }

  /** Whether an entry belongs to a routine actor. The server compacts older ones, so counting them would distort the activity histogram. */
  isRoutine(entry: Entry): boolean {
    const names = this.hello?.routine ?? [];
    return (
      names.length > 0 &&
      'sessionId' in entry &&
      entry.sessionId !== undefined &&
      names.some((name) => this.#isAbout(entry as FeedEvent, name))
    );
  }

  open(dialog: Session['dialog']): void {
    this.dialog = dialog;
    this.#tell();
  }

  /** Shows a toast for a few seconds. */
  say(notice: string): void {
    this.notice = notice;
    clearTimeout(this.#noticeTimer);
    this.#noticeTimer = window.setTimeout(() => {
      this.notice = '';
      this.#tell();
    }, noticeMs);
    this.#tell();
  }

  /** Schedules a throttled render after new data has arrived. */
  changed(): void {
    if (this.#drawing !== null) return;
    const waitMs = Math.max(0, this.#drawnAtMs + drawEveryMs - performance.now());
    this.#drawing = window.setTimeout(() => {
      this.#drawing = null;
      this.#draw();
    }, waitMs);
  }

  #draw(): void {
    this.#drawnAtMs = performance.now();
    this.#tell();
  }

  #tell(): void {
    this.#version += 1;
    this.#moment = this.#momentNow();
    for (const listener of this.#listeners) listener();
  }

  #programNow(): number {
    const { nowMs, oursMs, speed } = this.#told;
    return nowMs + (Date.now() - oursMs) * speed;
  }

  #momentNow(): Moment {
    const {
      store,
      place: { moment },
    } = this;
    if (moment === null) {
      const position = store.last;
      const nowMs = this.connection === 'live' ? Math.max(store.atMs, this.#programNow()) : store.atMs;
      return { store, position, seq: store.seq, atMs: nowMs, isLive: true };
    }
    const position = store.positionOf(moment);
    const entry = store.entries.at(position);
    const former = this.#moment as Moment | undefined;
    const atMs = this.cursor?.atMs ?? entry?.atMs ?? store.atMs;
    const isSame = former?.isLive === false && former.store === store && former.position === position && former.atMs === atMs;
    return isSame && entry?.seq === former.seq ? former : { store, position, seq: entry?.seq ?? moment, atMs, isLive: false };
  }

  /** Whether an event involves the named actor or its descendants. Names, unlike session ids, keep a link valid in another run. */
  #isAbout(entry: FeedEvent, name: string): boolean {
    switch (entry.type) {
      case '@xstate.actor':
      case '@xstate.snapshot':
        return this.#isWithin(entry.sessionId, name);
      case '@xstate.event':
        return this.#isWithin(entry.sessionId, name) || (entry.sourceId !== undefined && this.#isWithin(entry.sourceId, name));
      case '@inspector.decision':
        return entry.sessionId !== undefined && this.#isWithin(entry.sessionId, name);
      case '@inspector.control':
        return this.#isWithin(entry.sessionId, name);
      default:
        return false;
    }
  }

  #isWithin(id: SessionId, name: string): boolean {
    for (
      let track = this.store.tracks.get(id);
      track !== undefined;
      track = track.parent === null ? undefined : this.store.tracks.get(track.parent)
    ) {
      if (track.name === name) return true;
    }
    return false;
  }
}

export const session = new Session();

/** Subscribes a component to the session, so that it renders on every change. */
export function useSession(): Session {
  useSyncExternalStore(session.subscribe, session.version);
  return session;
}
