/** The global search over times, actors, states, log entries and events. */
import type { Seq, SessionId, StateDefinition } from '../../feed-format.ts';
import { standsAlone } from './outcome.ts';
import { displayHooks } from './display-hooks.ts';
import { sayTime } from './say.ts';
import { storyOf } from './story-lines.ts';
import type { Store } from './store.ts';

export interface Found {
  readonly kind: 'Time' | 'Actor' | 'State' | 'Log' | 'Event';
  readonly text: string;
  readonly note: string;
  readonly actor?: SessionId;
  /** The id of a state in the actor's machine. */
  readonly state?: string;
  readonly moment?: Seq;
}

/** The most results of each kind. */
const maxResultsPerKind = 8;

/** Returns the results that contain every word of the text, newest first within each kind. */
export function find(store: Store, text: string): readonly Found[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return [];
  const matches = (...texts: readonly string[]): boolean => {
    const all = texts.join(' ').toLowerCase();
    return words.every((word) => all.includes(word));
  };
  const found: Found[] = [];
  const hasRoomFor = (kind: Found['kind']): boolean => found.filter((one) => one.kind === kind).length < maxResultsPerKind;

  const { entries } = store;
  const untilMs = endOfClock(text.trim(), store.atMs);
  const then =
    untilMs === null || (entries.at(entries.first)?.atMs ?? Infinity) > untilMs ? undefined : entries.at(store.positionAt(untilMs));
  if (then !== undefined) found.push({ kind: 'Time', text: sayTime(then.atMs), note: 'jump to this time', moment: then.seq });
  const position = store.last;
  const actors = [...store.tracks.values()].filter(standsAlone).toReversed();
  for (const { id, name, gone, states } of actors) {
    if (!hasRoomFor('Actor')) break;
    const shown = displayHooks.sayActor(store, name, position);
    const note = gone !== null ? 'stopped' : states.last?.kind === 'machine' ? 'statechart' : 'effect';
    if (matches(name, shown)) found.push({ kind: 'Actor', text: shown, note, actor: id });
  }
  const seen = new Set<string>();
  for (const { id, name, states } of actors) {
    const definitionId = states.last?.definitionId ?? '';
    const definition = seen.has(definitionId) ? undefined : store.definitions.get(definitionId);
    seen.add(definitionId);
    const walk = (state: StateDefinition): void => {
      if (hasRoomFor('State') && matches(state.key, state.words?.name ?? ''))
        found.push({
          kind: 'State',
          text: state.key,
          note: `of ${displayHooks.sayActor(store, name, position)}`,
          actor: id,
          state: state.id,
        });
      for (const child of state.states) walk(child);
    };
    if (definition !== undefined) walk(definition.root);
  }
  for (const { line } of storyOf(store).toReversed()) {
    if (!hasRoomFor('Log')) break;
    const said = displayHooks.saySentence(store, line);
    if (matches(said, line.sentence)) found.push({ kind: 'Log', text: said, note: sayTime(line.atMs), moment: line.seq });
  }
  const types = new Set<string>();
  for (let at = entries.end - 1; at >= entries.first && hasRoomFor('Event'); at -= 1) {
    const entry = entries.at(at);
    if (entry?.type !== '@xstate.event' || types.has(entry.event.type) || !matches(entry.event.type)) continue;
    if (entry.event.type.startsWith('xstate.')) continue;
    types.add(entry.event.type);
    found.push({ kind: 'Event', text: entry.event.type, note: `last at ${sayTime(entry.atMs)}`, moment: entry.seq });
  }
  return found;
}

/** Parses a time such as `15:43` or `15:43:10`. Returns the last millisecond of the most recent such minute or second. */
function endOfClock(text: string, nowMs: number): number | null {
  const [, hour, minute, second] = /^(\d{1,2}):(\d{2})(?::(\d{2}))?$/.exec(text) ?? [];
  if (hour === undefined) return null;
  const time = new Date(nowMs);
  time.setHours(Number(hour), Number(minute), Number(second ?? 0), 0);
  if (time.getTime() > nowMs) time.setDate(time.getDate() - 1);
  return time.getTime() + (second === undefined ? 60_000 : 1_000) - 1;
}
