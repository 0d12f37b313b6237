/** The Event log view: the program's log entries, each with its cause. */
import { memo, useMemo, useState } from 'react';
import type { Cause } from '../model/cause.ts';
import type { Place } from '../model/place.ts';
import { displayHooks } from '../model/display-hooks.ts';
import { sayCount, sayTime } from '../model/say.ts';
import type { Store } from '../model/store.ts';
import { Mark } from '../parts/icons.tsx';
import { Empty, useSight } from '../parts/virtual.tsx';
import { sayEntry } from '../parts/time-bar.tsx';
import type { Moment } from '../model/moment.ts';
import { session } from '../session.ts';
import { storyOf, type StoryLine } from '../model/story-lines.ts';

const rowHeight = 58;

export const StoryView = memo(function StoryView({ moment, place }: { readonly moment: Moment; readonly place: Place }) {
  const { filter } = place;
  const { store } = moment;
  const [search, setSearch] = useState('');
  const all = storyOf(store);
  const { length } = all;
  const lines = useMemo(
    () =>
      all.filter(
        ({ line }) =>
          session.isWanted(line) &&
          `${line.sentence} ${displayHooks.saySentence(store, line)}`.toLowerCase().includes(search.toLowerCase()),
      ),
    // eslint-disable-next-line react/exhaustive-deps -- `all` grows in place, so `length` signals a change
    [all, length, filter, search, store],
  );
  const current = moment.isLive ? -1 : lines.findLastIndex(({ position }) => position <= moment.position);
  const { scroller, sight } = useSight(lines.length, rowHeight, 0, moment.isLive, moment.isLive ? null : current);
  return (
    <div className="story-view">
      <header className="view-head">
        <h2>Event log</h2>
        <span className="quiet">{sayCount(lines.length, 'decision')}</span>
        <span className="grow" />
        <input
          className="field search"
          type="search"
          placeholder="Search"
          aria-label="Search the event log"
          value={search}
          onChange={({ target }) => setSearch(target.value)}
        />
      </header>
      {lines.length === 0 ? (
        <Empty title="No entries">{length === 0 ? 'Nothing has been logged yet.' : 'No entries match the filters and the search.'}</Empty>
      ) : (
        // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a scrollable region must be focusable
        <section className="scroller" ref={scroller} tabIndex={0} aria-label="Log entries, oldest first">
          <ol className="story-list" style={{ height: lines.length * rowHeight }}>
            {lines.slice(sight.first, sight.last).map(({ line, position }, index) => (
              <Line
                key={line.seq}
                line={line}
                store={store}
                top={(sight.first + index) * rowHeight}
                isCurrent={sight.first + index === current}
                isLater={!moment.isLive && position > moment.position}
              />
            ))}
          </ol>
        </section>
      )}
    </div>
  );
});

function causeOf(store: Store, line: StoryLine): Cause | undefined {
  if (line.type !== '@inspector.decision') return undefined;
  const event = store.eventOf(line.causeSeq);
  return displayHooks.cause(store, line, event && { seq: event.seq, view: 'sequence', text: sayEntry(event, store) });
}

function Line({
  line,
  store,
  top,
  isCurrent,
  isLater,
}: {
  readonly line: StoryLine;
  readonly store: Store;
  readonly top: number;
  readonly isCurrent: boolean;
  readonly isLater: boolean;
}) {
  const cause = causeOf(store, line);
  const sentence = displayHooks.saySentence(store, line);
  const isBad = store.isFailure(line);
  const { sessionId } = line;
  // The actor of a line from before the ring is omitted, because its name at the time is unknown.
  const track = sessionId === undefined || store.eventOf(line.seq) === undefined ? undefined : store.tracks.get(sessionId);
  const actor = track === undefined ? null : displayHooks.sayActor(store, track.name, store.positionOf(line.seq));
  return (
    <li>
      <div className={`story-line${isLater ? ' later' : ''}`} style={{ top }} aria-current={isCurrent}>
        <time>{sayTime(line.atMs)}</time>
        <Mark tone={line.type === '@inspector.control' ? 'accent' : isBad ? 'bad' : 'plain'} size={12} />
        <div className="story-words">
          <strong className={isBad ? 'bad-words' : ''}>
            <button type="button" className="inline" title={`${sentence} – go to this moment`} onClick={() => session.travel(line.seq)}>
              {sentence}
            </button>
          </strong>
          <span className="because">
            {actor !== null && (
              <button
                type="button"
                onClick={() => session.go({ view: 'chart', actor: sessionId ?? null, moment: line.seq })}
                title="Show its statechart at this moment"
              >
                {actor}
              </button>
            )}
            {cause !== undefined && (
              <>
                {actor === null ? 'Cause: ' : ' · cause: '}
                <button type="button" onClick={() => session.go({ view: cause.view, moment: cause.seq })} title="Show the cause">
                  {cause.text}
                </button>
              </>
            )}
          </span>
        </div>
      </div>
    </li>
  );
}
