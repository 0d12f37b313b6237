/** The statechart's viewport. Dragging pans it, and the wheel, a pinch, buttons and keys zoom it. */
import { useEffect, useLayoutEffect, useRef, useState, type KeyboardEvent, type MouseEvent, type PointerEvent } from 'react';
import type { Box, Chart } from '../../chart/layout.ts';
import { sayFolded } from '../../chart/main-path.ts';
import { legibleScale } from '../../chart/opening.ts';
import { session } from '../session.ts';
import { viewKeys } from '../view-keys.ts';
import { Drawing } from './chart-drawing.tsx';

interface View {
  readonly x: number;
  readonly y: number;
  readonly scale: number;
}
const minScale = 0.08;
const maxScale = 3;
const margin = 14;
/** The pan and zoom that the user chose for each chart. A chart without an entry keeps fitting its window. */
const views = new Map<string, View>();

interface CanvasProps {
  readonly chart: Chart;
  /** Charts with the same key share their position and zoom. */
  readonly viewKey: string;
  readonly name: string;
  readonly active: ReadonlySet<string>;
  /** The last transitions taken, as one `source|event|index` per line. */
  readonly taken: string;
  readonly possible: ReadonlySet<string>;
  /** The boxes that were recently passed, oldest first. */
  readonly trail: Chart['states'];
  /** Only the names of states are shown. */
  readonly isOverview: boolean;
  readonly isWhole: boolean;
  /** The id of the selected state. */
  readonly chosen: string | null;
  readonly search: string;
  /** Ids of the states that match the search. */
  readonly found: readonly string[];
  readonly onSearch: (text: string) => void;
  readonly onWhole: () => void;
  readonly onFold: (id: string) => void;
  readonly onDetails: () => void;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

/** The centroid of some points, and their mean distance from it. */
function spreadOf(points: readonly Point[]): Point & { readonly size: number } {
  const mean = (of: (point: Point) => number): number => points.reduce((sum, point) => sum + of(point), 0) / points.length;
  const [x, y] = [mean((point) => point.x), mean((point) => point.y)];
  return { x, y, size: mean((point) => Math.hypot(point.x - x, point.y - y)) };
}

const choose = (state: string | null): void => session.go({ state });

export function ChartCanvas(props: CanvasProps) {
  const { chart, viewKey, name, active, taken, isOverview, isWhole, chosen, search, found, onSearch, onFold, onWhole, onDetails } = props;
  const { possible, trail } = props;
  const [hovered, setHovered] = useState<string | null>(null);
  const place = useRef<HTMLDivElement>(null);
  const inner = useRef<SVGGElement>(null);
  const map = useRef<SVGSVGElement>(null);
  const inSight = useRef<SVGRectElement>(null);
  const view = useRef<View>({ x: 0, y: 0, scale: 1 });
  /** The positions of the pressed pointers, by pointer id. */
  const pointers = useRef(new Map<number, Point>());
  const gesture = useRef<{ readonly from: View; readonly began: readonly Point[]; moved: boolean } | null>(null);

  // This updates the DOM directly, so that panning does not make React render every shape again.
  const show = (next: View): void => {
    view.current = next;
    views.set(viewKey, next);
    inner.current?.setAttribute('transform', `translate(${next.x} ${next.y}) scale(${next.scale})`);
    const { clientWidth = 0, clientHeight = 0 } = place.current ?? {};
    const sight = { x: -next.x / next.scale, y: -next.y / next.scale, width: clientWidth / next.scale, height: clientHeight / next.scale };
    for (const [name, size] of Object.entries(sight)) inSight.current?.setAttribute(name, String(size));
    // Hide the minimap when the whole chart is visible, since it would only cover a corner.
    const isAllInSight = sight.x <= 0 && sight.y <= 0 && sight.x + sight.width >= chart.width && sight.y + sight.height >= chart.height;
    map.current?.classList.toggle('needless', isAllInSight);
  };
  /** The drawing starts below the toolbar, which wraps to two lines on a phone. */
  const topOf = (): number => 20 + (place.current?.firstElementChild?.clientHeight ?? 32);
  const fit = (
    box: { readonly x: number; readonly y: number; readonly width: number; readonly height: number } = {
      x: 0,
      y: 0,
      width: chart.width,
      height: chart.height,
    },
    most = 1.1,
  ): void => {
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    const top = topOf();
    const scale = Math.min(
      most,
      Math.max(minScale, Math.min((clientWidth - 2 * margin) / box.width, (clientHeight - top - margin) / box.height)),
    );
    show({
      scale,
      x: (clientWidth - box.width * scale) / 2 - box.x * scale,
      y: top + Math.max(0, (clientHeight - top - margin - box.height * scale) / 2) - box.y * scale,
    });
  };
  const zoom = (factor: number, at?: { readonly x: number; readonly y: number }): void => {
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    const { x = clientWidth / 2, y = clientHeight / 2 } = at ?? {};
    const {
      current: { x: left, y: top, scale },
    } = view;
    const next = Math.min(maxScale, Math.max(minScale, scale * factor));
    show({ scale: next, x: x - ((x - left) * next) / scale, y: y - ((y - top) * next) / scale });
  };

  /** Fits the whole chart if its text stays legible, and otherwise centres on an active state and the path that led to it. */
  const begin = (): void => {
    fit();
    const least = legibleScale;
    if (view.current.scale >= least) return;
    const parents = new Set(chart.states.filter(({ id }) => active.has(id)).map(({ parentId }) => parentId));
    const leaves = chart.states.filter(({ id }) => active.has(id) && !parents.has(id));
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    const [wide, tall] = [clientWidth / least / 2, clientHeight / least / 2];
    const beside = (leaf: Box): number =>
      leaves.filter(
        (other) => Math.abs(middleOf(other).x - middleOf(leaf).x) < wide && Math.abs(middleOf(other).y - middleOf(leaf).y) < tall,
      ).length;
    // Prefer the active state that has the most other active states in view.
    const leaf = leaves.toSorted((a, b) => beside(b) - beside(a))[0];
    if (leaf === undefined) return;
    const top = topOf();
    const path = trail.reduceRight((sofar: Box, box) => {
      const both = enclosing([sofar, box]);
      return both.width * least <= clientWidth - 2 * margin && both.height * least <= clientHeight - top - margin ? both : sofar;
    }, leaf);
    // Centre it, but show no more empty space around the chart than necessary.
    const within = (place: number, size: number, length: number, start = margin): number =>
      length * least <= size - start
        ? (size + start - length * least) / 2
        : Math.min(start, Math.max(size - margin - length * least, place));
    show({
      scale: least,
      x: within(clientWidth / 2 - middleOf(path).x * least, clientWidth, chart.width),
      y: within((clientHeight + top - margin) / 2 - middleOf(path).y * least, clientHeight, chart.height, top),
    });
  };
  const moveTo = (event: MouseEvent<SVGSVGElement>): void => {
    const box = event.currentTarget.getBoundingClientRect();
    const scale = Math.min(box.width / chart.width, box.height / chart.height);
    const x = (event.clientX - box.left - (box.width - chart.width * scale) / 2) / scale;
    const y = (event.clientY - box.top - (box.height - chart.height * scale) / 2) / scale;
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    show({ ...view.current, x: clientWidth / 2 - x * view.current.scale, y: clientHeight / 2 - y * view.current.scale });
  };

  useLayoutEffect(() => {
    const restore = (): void => {
      const former = views.get(viewKey);
      if (former !== undefined) return show(former);
      begin();
      views.delete(viewKey);
    };
    restore();
    const observer = new ResizeObserver(restore);
    if (place.current !== null) observer.observe(place.current);
    return () => observer.disconnect();
    // eslint-disable-next-line react/exhaustive-deps -- run only when the layout changes
  }, [viewKey, chart.width, chart.height]);
  useEffect(() => {
    // Follow the machine through a chart that is larger than the window, unless the user has moved it.
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    const { x, y, scale } = view.current;
    const isInSight = (box: Box): boolean =>
      box.x * scale + x >= 0 &&
      box.y * scale + y >= topOf() &&
      (box.x + box.width) * scale + x <= clientWidth &&
      (box.y + box.height) * scale + y <= clientHeight;
    if (views.has(viewKey) || chart.states.some((state) => active.has(state.id) && isInSight(state))) return;
    begin();
    views.delete(viewKey);
    // eslint-disable-next-line react/exhaustive-deps -- run only when the machine moves
  }, [active]);
  useEffect(() => {
    const state = chart.states.find(({ id }) => id === chosen);
    if (state === undefined) return;
    // Pan to a state that a search or link selected. One that was clicked is already visible.
    const { clientWidth = 800, clientHeight = 600 } = place.current ?? {};
    const { x, y, scale } = view.current;
    const [left, top] = [state.x * scale + x, state.y * scale + y];
    if (left < clientWidth && top < clientHeight && left + state.width * scale > 0 && top + state.height * scale > 0) return;
    const middle = middleOf(state);
    show({ scale, x: clientWidth / 2 - middle.x * scale, y: clientHeight / 2 - middle.y * scale });
    // eslint-disable-next-line react/exhaustive-deps -- the user may pan away from the selected state afterwards
  }, [chart, chosen]);
  useEffect(() => {
    const element = place.current;
    const onWheel = (event: WheelEvent): void => {
      event.preventDefault();
      const box = element?.getBoundingClientRect();
      if (event.ctrlKey || event.deltaMode !== 0 || Math.abs(event.deltaY) >= 40)
        zoom(Math.exp(-event.deltaY / 400), { x: event.clientX - (box?.left ?? 0), y: event.clientY - (box?.top ?? 0) });
      else show({ ...view.current, x: view.current.x - event.deltaX, y: view.current.y - event.deltaY });
    };
    // The listener is not passive, so that it can prevent the page from scrolling.
    element?.addEventListener('wheel', onWheel, { passive: false });
    return () => element?.removeEventListener('wheel', onWheel);
  });
  useEffect(() => {
    viewKeys.set('+', () => zoom(1.25));
    viewKeys.set('-', () => zoom(0.8));
    viewKeys.set('0', () => fit());
    viewKeys.set('c', () => chosen !== null && onFold(chosen));
    return () => viewKeys.clear();
  });

  const onSearchKey = (event: KeyboardEvent): void => {
    const first = chart.states.find(({ id }) => found.includes(id));
    if (event.key === 'Enter' && first !== undefined) {
      choose(first.id);
      if (view.current.scale < legibleScale)
        fit({ x: first.x - 160, y: first.y - 120, width: first.width + 320, height: first.height + 240 }, 1.2);
    }
  };
  const pointOf = ({ clientX, clientY }: PointerEvent): Point => {
    const { left = 0, top = 0 } = place.current?.getBoundingClientRect() ?? {};
    return { x: clientX - left, y: clientY - top };
  };
  /** Restarts the gesture. Call this whenever a pointer is pressed or released. */
  const restartGesture = (): void => {
    const began = [...pointers.current.values()];
    gesture.current = began.length === 0 ? null : { from: view.current, began, moved: false };
  };
  const onDown = (event: PointerEvent): void => {
    // A primary pointer starts a new gesture, so any remaining entries missed their `pointerup`.
    if (event.isPrimary) pointers.current.clear();
    pointers.current.set(event.pointerId, pointOf(event));
    restartGesture();
  };
  const onUp = (event: PointerEvent): void => {
    pointers.current.delete(event.pointerId);
    restartGesture();
  };
  const onMove = (event: PointerEvent): void => {
    const { current: moving } = gesture;
    if (moving === null || !pointers.current.has(event.pointerId)) return;
    pointers.current.set(event.pointerId, pointOf(event));
    const [before, now] = [spreadOf(moving.began), spreadOf([...pointers.current.values()])];
    if (!moving.moved && Math.hypot(now.x - before.x, now.y - before.y) < 4 && Math.abs(now.size - before.size) < 4) return;
    if (!moving.moved) for (const id of pointers.current.keys()) event.currentTarget.setPointerCapture(id);
    moving.moved = true;
    const { x, y, scale } = moving.from;
    const next = before.size === 0 ? scale : Math.min(maxScale, Math.max(minScale, (scale * now.size) / before.size));
    show({ scale: next, x: now.x - ((before.x - x) * next) / scale, y: now.y - ((before.y - y) * next) / scale });
  };
  const activeParents = new Set(chart.states.filter(({ id }) => active.has(id)).map(({ parentId }) => parentId));
  return (
    <div className="picture">
      <div className="canvas" ref={place}>
        <div className="canvas-tools">
          <input
            className="field"
            type="search"
            placeholder="Search states and events"
            aria-label="Search in the statechart"
            value={search}
            onChange={({ target }) => onSearch(target.value)}
            onKeyDown={onSearchKey}
          />
          {search.trim() !== '' && <span className="pill">{found.length === 0 ? 'No results' : `${found.length} found`}</span>}
          <button type="button" className="button icon" onClick={() => zoom(0.8)} aria-label="Zoom out" title="Zoom out (-)">
            −
          </button>
          <button type="button" className="button icon" onClick={() => zoom(1.25)} aria-label="Zoom in" title="Zoom in (+)">
            +
          </button>
          <button type="button" className="button" aria-pressed={isWhole} onClick={onWhole} title="Unfold the whole statechart">
            All states
          </button>
          <button
            type="button"
            className="button"
            aria-pressed={!isOverview}
            onClick={onDetails}
            title="Show guards, actions and invoked actors"
          >
            Details
          </button>
          <button type="button" className="button" onClick={() => fit()} title="Fit the statechart (0)">
            Fit
          </button>
          <button type="button" className="button" onClick={() => zoomToActive(chart, active, fit)} title="Scroll to the active states">
            Show active
          </button>
          {chart.foldedArrows > 0 && (
            <button type="button" className="inline link folded-note" onClick={onWhole} title="Show them">
              {sayFolded(chart.foldedArrows)}
            </button>
          )}
        </div>
        <svg
          role="application"
          aria-label={`Statechart of ${name}`}
          onPointerDown={onDown}
          onPointerMove={onMove}
          onPointerUp={onUp}
          onPointerCancel={onUp}
        >
          <g ref={inner}>
            <Drawing
              chart={chart}
              active={active}
              taken={taken}
              possible={possible}
              trail={trail}
              chosen={chosen}
              hovered={hovered}
              found={found.join('\n')}
              onChoose={choose}
              onHover={setHovered}
              onFold={onFold}
            />
          </g>
        </svg>
        {/* The minimap needs no keyboard access: keys and buttons do the same, and it only repeats the drawing. */}
        {/* oxlint-disable-next-line jsx-a11y/click-events-have-key-events */}
        <svg className="minimap" ref={map} aria-hidden="true" viewBox={`0 0 ${chart.width} ${chart.height}`} onClick={moveTo}>
          {chart.states.map(({ id, x, y, width, height, type }) =>
            type === 'initial' ? null : (
              <rect
                key={id}
                className={active.has(id) && !activeParents.has(id) ? 'mini active' : 'mini'}
                x={x}
                y={y}
                width={width}
                height={height}
              />
            ),
          )}
          <rect ref={inSight} className="mini-sight" />
        </svg>
      </div>
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a scrolling list must be reachable by keyboard */}
      <ol className="trail" aria-label="Recent states, oldest first" tabIndex={0}>
        {trail.map(({ id, title }, index) => (
          <li key={id} className={active.has(id) ? 'current' : undefined}>
            <b>{index + 1}</b> {title}
          </li>
        ))}
      </ol>
    </div>
  );
}

function middleOf({ x, y, width, height }: Box): { readonly x: number; readonly y: number } {
  return { x: x + width / 2, y: y + height / 2 };
}

function enclosing(boxes: readonly Box[], padding = 0): Box {
  const x = Math.min(...boxes.map((box) => box.x)) - padding;
  const y = Math.min(...boxes.map((box) => box.y)) - padding;
  const [right, bottom] = [Math.max(...boxes.map((box) => box.x + box.width)), Math.max(...boxes.map((box) => box.y + box.height))];
  return { x, y, width: right + padding - x, height: bottom + padding - y };
}

function zoomToActive(
  chart: Chart,
  active: ReadonlySet<string>,
  fit: (box: { x: number; y: number; width: number; height: number }, most?: number) => void,
): void {
  const parents = new Set(chart.states.filter(({ id }) => active.has(id)).map(({ parentId }) => parentId));
  const leaves = chart.states.filter(({ id }) => active.has(id) && !parents.has(id));
  if (leaves.length > 0) fit(enclosing(leaves, 80), 1.3);
}
