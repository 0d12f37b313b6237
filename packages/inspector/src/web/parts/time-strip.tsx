/** The timeline: a ruler, an activity histogram and the lanes. Dragging across it zooms in. */
import { memo, useEffect, useRef, useState, type KeyboardEvent, type MouseEvent, type PointerEvent } from 'react';
import { evenly } from '../model/activity.ts';
import { blocksOf, type Lane } from '../model/lanes.ts';
import type { Moment } from '../model/moment.ts';
import type { Filter, Place } from '../model/place.ts';
import { sayDuration, sayTime } from '../model/say.ts';
import { displayHooks } from '../model/display-hooks.ts';
import type { Store } from '../model/store.ts';
import { session } from '../session.ts';
import { spanNow, zoomTime, zoomTo } from '../time-span.ts';

interface Shown {
  readonly moment: Moment;
  readonly span: Place['span'];
  readonly filter: Filter;
  readonly theme: string;
  readonly hasLanes: boolean;
}

/** The minimum interval between redraws in the live view, because each one scans the whole ring. */
const drawEveryMs = 240;
let drawnAtMs = 0;

function canSkipRedraw(before: Shown, now: Shown): boolean {
  return (
    now.moment.isLive &&
    before.moment.isLive &&
    before.moment.store === now.moment.store &&
    before.span === now.span &&
    before.filter === now.filter &&
    before.theme === now.theme &&
    before.hasLanes === now.hasLanes &&
    performance.now() - drawnAtMs < drawEveryMs
  );
}

export const TimeStrip = memo(function TimeStrip({ moment, hasLanes }: Shown) {
  const { store } = moment;
  const [fromMs, toMs] = spanNow();
  const lanes = displayHooks.lanes(store);
  const canvas = useRef<HTMLCanvasElement>(null);
  const strip = useRef<HTMLDivElement>(null);
  useEffect(() => {
    drawnAtMs = performance.now();
    if (canvas.current !== null) draw(canvas.current, moment, lanes, fromMs, toMs);
  });
  useEffect(() => {
    const element = strip.current;
    const onWheel = (event: WheelEvent): void => {
      // Shift+wheel keeps its default action, so that lanes that do not fit can be scrolled.
      if (event.shiftKey) return;
      event.preventDefault();
      const [beginMs, endMs] = spanNow();
      const { left = 0, width = 1 } = element?.querySelector('.time-over')?.getBoundingClientRect() ?? {};
      const aroundMs = beginMs + ((event.clientX - left) / width) * (endMs - beginMs);
      zoomTime(Math.exp(event.deltaY / 400), aroundMs, (event.deltaX / 800) * (endMs - beginMs));
    };
    // The listener is not passive, so that it can prevent the page from scrolling.
    element?.addEventListener('wheel', onWheel, { passive: false });
    return () => element?.removeEventListener('wheel', onWheel);
  }, []);
  return (
    <div className={hasLanes ? 'time-strip open' : 'time-strip'} ref={strip}>
      <div className="time-scroll">
        <Ruler fromMs={fromMs} toMs={toMs} />
        <div className="lane activity">
          <span className="lane-name">Activity</span>
          <div className="lane-track">
            <canvas ref={canvas} />
          </div>
        </div>
        {hasLanes && lanes.map((lane) => <LaneRow key={lane.name} lane={lane} fromMs={fromMs} toMs={toMs} nowMs={store.atMs} />)}
        <Overlay moment={moment} fromMs={fromMs} toMs={toMs} />
      </div>
    </div>
  );
}, canSkipRedraw);

/** The candidate intervals between ticks, in milliseconds. */
const tickSteps = [50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000];
/** The minimum distance between ticks, in pixels. It fits a time with milliseconds. */
const tickWidth = 95;

function ticksIn(fromMs: number, toMs: number): readonly { readonly atMs: number; readonly text: string }[] {
  const leastMs = ((toMs - fromMs) * tickWidth) / innerWidth;
  const everyMs = tickSteps.find((ms) => ms >= leastMs) ?? Math.ceil(leastMs / 3_600_000) * 3_600_000;
  const firstMs = Math.ceil(fromMs / everyMs) * everyMs;
  return Array.from({ length: Math.max(0, Math.ceil((toMs - firstMs) / everyMs)) }, (_, index) => {
    const atMs = firstMs + index * everyMs;
    return { atMs, text: sayTime(atMs).slice(0, everyMs < 1_000 ? 12 : 8) };
  });
}

function Ruler({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }) {
  return (
    <div className="lane ruler">
      <span className="lane-name" />
      <div className="lane-track">
        {ticksIn(fromMs, toMs).map(({ atMs, text }) => (
          <span key={atMs} className="tick" style={{ left: percent((atMs - fromMs) / (toMs - fromMs)) }}>
            {text}
          </span>
        ))}
      </div>
    </div>
  );
}

/** A range input on top of the ruler. Dragging it selects the moment. */
function Slider({ moment, fromMs, toMs }: { readonly moment: Moment; readonly fromMs: number; readonly toMs: number }) {
  const lengthMs = Math.ceil(toMs - fromMs);
  const onKeyDown = (event: KeyboardEvent): void => {
    // The arrow keys step through events, as elsewhere on the page, instead of milliseconds.
    if (event.key === 'ArrowDown') session.step(-1);
    else if (event.key === 'ArrowUp') session.step(1);
    else if (event.key === '+' || event.key === '=') zoomTime(0.5);
    else if (event.key === '-') zoomTime(2);
    else if (event.key === '0') session.go({ span: null });
    else if (event.key === 'PageDown' || event.key === 'PageUp') {
      const { store, atMs } = moment;
      const aheadMs = ((event.key === 'PageUp' ? 1 : -1) * (toMs - fromMs)) / 10;
      session.travel(store.entries.at(store.positionAt(atMs + aheadMs))?.seq ?? null, true);
    } else return;
    event.preventDefault();
  };
  return (
    <input
      type="range"
      aria-label="Moment"
      min={0}
      max={lengthMs}
      step={1}
      value={moment.isLive ? lengthMs : Math.min(lengthMs, Math.max(0, Math.round(moment.atMs - fromMs)))}
      aria-valuetext={moment.isLive ? 'now' : sayTime(moment.atMs)}
      onKeyDown={onKeyDown}
      onChange={({ target }) => goTo(moment.store, fromMs + Number(target.value), toMs - fromMs)}
    />
  );
}

function percent(part: number): string {
  return `${(100 * part).toFixed(3)}%`;
}

/** Selects the last event at or before a time. A time at the very end selects the live view. */
function goTo(store: Store, atMs: number, lengthMs: number): void {
  const isNow = atMs >= store.atMs - lengthMs / 400 && session.connection === 'live';
  session.travel(isNow ? null : (store.entries.at(store.positionAt(atMs))?.seq ?? null), true);
}

/** The smallest visible block, as a fraction of the timeline's width. */
const minBlockFraction = 1 / 400;

function LaneRow({
  lane,
  fromMs,
  toMs,
  nowMs,
}: {
  readonly lane: Lane;
  readonly fromMs: number;
  readonly toMs: number;
  readonly nowMs: number;
}) {
  // A block without length shares its start with the next, and React would leave elements with duplicate keys behind after a zoom.
  const blocks = new Map(blocksOf(lane.spans, fromMs, toMs, nowMs, minBlockFraction).map((block) => [block.from, block]));
  return (
    <div className="lane">
      <span className="lane-name" title={displayHooks.explain(lane.name)}>
        {lane.name}
      </span>
      <div className="lane-track">
        {[...blocks.values()].map(({ from, to, tone, word }) => (
          <span key={from} className={`block ${tone}`} style={{ left: percent(from), width: percent(to - from) }}>
            <span>{word}</span>
          </span>
        ))}
      </div>
    </div>
  );
}

/** A drag over a smaller fraction of the timeline counts as a click. */
const minDragFraction = 0.005;

/** The overlay on the lanes: the selected moment's marker, a preview at the pointer, and the range being dragged. */
function Overlay({ moment, fromMs, toMs }: { readonly moment: Moment; readonly fromMs: number; readonly toMs: number }) {
  const { store } = moment;
  const [pointed, setPointed] = useState<number | null>(null);
  const [dragStart, setBegun] = useState<number | null>(null);
  const wasDragged = useRef(false);
  const beforeClick = useRef(session.place.moment);
  const shareAt = ({ currentTarget, clientX }: MouseEvent): number => {
    const { left, width } = currentTarget.getBoundingClientRect();
    return Math.min(1, Math.max(0, (clientX - left) / width));
  };
  const timeAt = (part: number): number => fromMs + part * (toMs - fromMs);
  const brushed = dragStart === null || pointed === null ? 0 : Math.abs(pointed - dragStart);
  const onPointerDown = (event: PointerEvent): void => {
    if (event.button !== 0 || event.target !== event.currentTarget) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    setBegun(shareAt(event));
  };
  const onPointerUp = (event: PointerEvent): void => {
    const at = shareAt(event);
    wasDragged.current = dragStart !== null && Math.abs(at - dragStart) >= minDragFraction;
    setBegun(null);
    if (dragStart !== null && wasDragged.current) zoomTo(timeAt(Math.min(at, dragStart)), timeAt(Math.max(at, dragStart)));
  };
  const onClick = (event: MouseEvent): void => {
    if (event.target !== event.currentTarget || wasDragged.current || event.detail > 1) return;
    beforeClick.current = session.place.moment;
    goTo(store, timeAt(shareAt(event)), toMs - fromMs);
  };
  const place = moment.isLive ? (store.atMs - fromMs) / (toMs - fromMs) : (moment.atMs - fromMs) / (toMs - fromMs);
  return (
    // The slider inside provides the keyboard equivalent.
    <div
      className="time-over"
      role="presentation"
      onPointerMove={(event) => setPointed(shareAt(event))}
      onPointerLeave={() => setPointed(null)}
      onPointerDown={onPointerDown}
      onPointerUp={onPointerUp}
      onPointerCancel={() => setBegun(null)}
      onClick={onClick}
      // The first click of a double click selected a moment, so undo that.
      onDoubleClick={() => session.go({ span: null, moment: beforeClick.current })}
    >
      <Slider moment={moment} fromMs={fromMs} toMs={toMs} />
      {place >= 0 && place <= 1 && <span className="time-moment" style={{ left: percent(place) }} />}
      {dragStart !== null && pointed !== null && brushed >= minDragFraction && (
        <span className="time-brush" style={{ left: percent(Math.min(dragStart, pointed)), width: percent(brushed) }} />
      )}
      {pointed !== null && (
        <span className="time-pointed" style={{ left: percent(pointed) }} aria-hidden="true">
          <span className="time-preview" style={{ translate: percent(-pointed) }}>
            {dragStart !== null && brushed >= minDragFraction
              ? `${sayTime(timeAt(Math.min(dragStart, pointed)))} and ${sayDuration(brushed * (toMs - fromMs))} on`
              : [sayTime(timeAt(pointed)), ...displayHooks.sayFacts(store, store.positionAt(timeAt(pointed)))].join(' · ')}
          </span>
        </span>
      )}
    </div>
  );
}

/** The width of a histogram column, in pixels. */
const columnWidth = 2;
/** The radius of the histogram's smoothing, in columns. */
const reach = 5;

/** Draws the activity histogram, with failure markers above it and the periods of `bad` spans shaded behind it. */
function draw(canvas: HTMLCanvasElement, moment: Moment, lanes: readonly Lane[], fromMs: number, toMs: number): void {
  const ratio = devicePixelRatio;
  const { clientWidth: width, clientHeight: height } = canvas;
  if (canvas.width !== Math.round(width * ratio)) canvas.width = Math.round(width * ratio);
  if (canvas.height !== Math.round(height * ratio)) canvas.height = Math.round(height * ratio);
  const context = canvas.getContext('2d');
  if (context === null || width === 0) return;
  const colours = getComputedStyle(canvas);
  const colour = (name: string): string => colours.getPropertyValue(name);
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  context.clearRect(0, 0, width, height);
  const { store } = moment;
  const xOf = (atMs: number): number => ((atMs - fromMs) / (toMs - fromMs)) * width;
  context.fillStyle = colour('--bad-soft');
  for (const { startMs, endMs, tone } of lanes.flatMap(({ spans }) => spans)) {
    if (tone === 'bad') context.fillRect(xOf(startMs), 0, Math.max(3, xOf(endMs ?? store.atMs) - xOf(startMs)), height);
  }
  const counts = Array.from({ length: Math.ceil(width / columnWidth) }, () => 0);
  const failures = new Set<number>();
  const { entries } = store;
  for (let position = store.positionAt(fromMs); position < entries.end; position += 1) {
    const entry = entries.at(position);
    if (entry === undefined || entry.atMs < fromMs || !session.isWanted(entry) || session.isRoutine(entry)) continue;
    if (entry.atMs > toMs) break;
    const column = Math.min(counts.length - 1, Math.floor(xOf(entry.atMs) / columnWidth));
    counts[column] = (counts[column] ?? 0) + 1;
    // Nearby failures share one marker.
    if (store.isFailure(entry)) failures.add(Math.floor(column / reach) * reach);
  }
  const amounts = evenly(counts, reach);
  // A logarithmic scale keeps low activity visible next to bursts.
  const heightOf = (amount: number): number => Math.log1p(amount * 8);
  const most = amounts.reduce((max, amount) => Math.max(max, amount), 1);
  context.fillStyle = colour('--ink-3');
  context.beginPath();
  context.moveTo(0, height);
  for (const [column, amount] of amounts.entries())
    context.lineTo((column + 0.5) * columnWidth, height - (heightOf(amount) / heightOf(most)) * (height - 10));
  context.lineTo(width, height);
  context.fill();
  context.fillStyle = colour('--bad');
  for (const column of failures) {
    // A triangle marks a failure, as elsewhere on the page.
    const x = (column + reach / 2) * columnWidth;
    context.beginPath();
    context.moveTo(x, 1);
    context.lineTo(x + 4, 8);
    context.lineTo(x - 4, 8);
    context.fill();
  }
}
