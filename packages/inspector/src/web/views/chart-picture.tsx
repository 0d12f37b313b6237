/** Chooses what is drawn of a machine: its outline if it has one, else an automatic layout of its main path and of what it has just done. */
import { useEffect, useMemo, useState } from 'react';
import { titleAt, fonts } from '../../chart/graph.ts';
import type { Chart } from '../../chart/layout.ts';
import { mainPartsOf } from '../../chart/main-path.ts';
import { openingOf, revealing, statesMatching, type Opening } from '../../chart/opening.ts';
import { outlineChart } from '../../chart/outline.ts';
import { passedIn, withFired } from '../../chart/passed.ts';
import { textWidth } from '../../chart/text-width.ts';
import { keyOf, pathTo, statesIn } from '../../chart/tree.ts';
import type { ActorState, MachineDefinition } from '../../feed-format.ts';
import { chartOf } from '../layout.ts';
import type { Moment } from '../model/moment.ts';
import { displayHooks } from '../model/display-hooks.ts';
import type { Last } from '../model/store.ts';
import { enabledIn } from '../model/enabled.ts';
import { trailOf, type Trail } from '../model/trail.ts';
import { activeStates } from '../model/waiting.ts';
import { Empty } from '../parts/virtual.tsx';
import { ChartCanvas } from './chart-canvas.tsx';

interface Choices {
  /** `null` until the first automatic layout. */
  readonly opening: Opening | null;
  /** The user asked for all states. */
  readonly isWhole: boolean;
}

/** The user's choices by definition id, so that they survive a switch to another actor. */
const remembered = new Map<string, Choices>();
const noChoices: Choices = { opening: null, isWhole: false };

interface Props {
  readonly definition: MachineDefinition;
  readonly actor: ActorState;
  readonly moment: Moment;
  readonly chosen: string | null;
}

export function ChartPicture({ definition, actor, moment, chosen }: Props) {
  const [choices, setChoices] = useState(remembered.get(definition.id) ?? noChoices);
  const [search, setSearch] = useState('');
  const [laidOut, setLaidOut] = useState<{ readonly chart: Chart; readonly opening: Opening } | null>(null);
  const [layoutError, setLayoutError] = useState<string | null>(null);
  const choose = (change: Partial<Choices>): void => {
    const next = { ...(remembered.get(definition.id) ?? noChoices), ...change };
    remembered.set(definition.id, next);
    setChoices(next);
  };
  const { value, status } = actor.snapshot;
  const activeIds = JSON.stringify(status === 'active' || status === 'done' ? activeStates(definition, value).map(({ id }) => id) : []);
  const active = useMemo(() => new Set(JSON.parse(activeIds) as string[]), [activeIds]);
  const found = useMemo(() => statesMatching(definition, search), [definition, search]);

  const possible = useMemo(() => {
    const enabled = status === 'active' ? enabledIn(definition.root, active) : new Set();
    const keys = statesIn(definition.root).flatMap(({ id, transitions }) =>
      transitions.filter((one) => enabled.has(one)).map((one) => keyOf(id, one)),
    );
    return new Set(keys);
  }, [definition, active, status]);
  const trail = useTrail(definition, actor, moment);
  const main = useMemo(() => mainPartsOf(definition.root), [definition]);

  const { opening, isWhole } = choices;
  const outline = displayHooks.outline(definition);
  const outlined = useMemo(
    () =>
      outline === undefined || isWhole
        ? null
        : outlineChart(
            definition,
            outline,
            new Set([...active, ...found, chosen ?? '']),
            trail.states.map(({ id }) => id),
          ),
    [definition, outline, isWhole, active, found, chosen, trail],
  );
  const isOutlined = outlined !== null;

  useEffect(() => {
    if (isOutlined) return undefined;
    let isCurrent = true;
    const draw = async (): Promise<void> => {
      if (opening === null) {
        const first = await openingOf(definition, (tried) => chartOf(definition, tried), active);
        return isCurrent ? choose({ opening: first }) : undefined;
      }
      const wanted = new Set([
        ...active,
        ...found,
        ...(chosen === null ? [] : [chosen]),
        ...trail.states.map(({ id }) => id),
        ...trail.transitions,
      ]);
      const shown = {
        ...[...found, chosen].reduce((sofar, id) => revealing(definition, sofar, id), opening),
        besideMainPath: isWhole ? undefined : wanted.difference(main),
      };
      const chart = await chartOf(definition, shown);
      if (isCurrent) setLaidOut((before) => (before?.chart === chart ? before : { chart, opening: shown }));
    };
    draw().catch((error: unknown) => isCurrent && setLayoutError(String(error)));
    return () => {
      isCurrent = false;
    };
    // eslint-disable-next-line react/exhaustive-deps -- `choose` is recreated on each render, but its behaviour is the same
  }, [definition, opening, isWhole, active, found, chosen, trail, isOutlined]);

  // Keep showing the outline while the automatic layout is being computed.
  const fallback = useMemo(() => (outline === undefined ? null : outlineChart(definition, outline, active)), [definition, outline, active]);
  const automatic = useMemo(() => laidOut && withActiveNames(laidOut.chart, definition, active), [laidOut, definition, active]);
  const chart = outlined ?? automatic ?? fallback;
  const passed = useMemo(() => (chart === null ? [] : passedIn(chart, definition, trail.states)), [chart, definition, trail]);
  const marked = useMemo(() => chart && withFired(chart, definition, trail.transitions), [chart, definition, trail]);
  if (layoutError !== null) return <Empty title="Cannot draw the statechart">{layoutError}</Empty>;
  if (marked === null) return <Empty title="Drawing …">The layout engine loads on first use.</Empty>;
  const drawn = chart === automatic ? (laidOut?.opening ?? null) : null;
  const isOverview = drawn?.isOverview ?? true;
  const showAll = (asOverview: boolean): void => choose({ isWhole: true, opening: { collapsed: new Set(), isOverview: asOverview } });
  const fold = (id: string): void => {
    if (drawn === null || opening === null) return showAll(true);
    const one = new Set([id]);
    choose({
      opening: { ...opening, collapsed: drawn.collapsed.has(id) ? opening.collapsed.difference(one) : opening.collapsed.union(one) },
    });
  };
  return (
    <ChartCanvas
      chart={marked}
      viewKey={[definition.id, drawn === null, isOverview, isWhole].join(' ')}
      name={displayHooks.sayActor(moment.store, moment.store.tracks.get(actor.sessionId)?.name ?? actor.name, moment.position)}
      active={active}
      taken={namesOf(moment.store.lastMoved(actor.sessionId, moment.position))}
      possible={possible}
      trail={passed}
      isOverview={isOverview}
      isWhole={isWhole}
      chosen={chosen}
      search={search}
      found={found}
      onSearch={setSearch}
      onFold={fold}
      onWhole={() => (isWhole ? choose(noChoices) : showAll(true))}
      onDetails={() => showAll(!isOverview)}
    />
  );
}

/** The trail is computed again when the machine moves, and otherwise at this interval, so that old states expire. */
const trailRefreshMs = 10_000;

function useTrail(definition: MachineDefinition, { sessionId }: ActorState, { store, position, atMs }: Moment): Trail {
  const stay = store.tracks.get(sessionId)?.stays.at(position);
  const period = Math.floor(atMs / trailRefreshMs);
  // eslint-disable-next-line react/exhaustive-deps -- `stay` and `period` stand for the position and the time
  return useMemo(() => trailOf(store, sessionId, definition, position, atMs), [store, sessionId, definition, stay, period]);
}

/** Writes the name of the active descendant into each folded state, which keeps the layout still while the machine runs. */
function withActiveNames(chart: Chart, { root }: MachineDefinition, active: ReadonlySet<string>): Chart {
  const states = chart.states.map((state) => {
    const folded = state.isCollapsed && active.has(state.id) ? pathTo(root, state.id).at(-1) : undefined;
    if (folded === undefined) return state;
    const [first, ...others] = statesIn(folded).filter(({ id, states: inner }) => active.has(id) && inner.length === 0);
    const text = `${first?.key ?? ''}${others.length === 0 ? '' : ` +${others.length}`}`;
    const width = Math.min(textWidth(text, fonts.line), state.width - titleAt.x - 4);
    return { ...state, lines: [...state.lines, { kind: 'label' as const, text, x: titleAt.x, y: state.height - 8, width }] };
  });
  return { ...chart, states };
}

/** The keys of the last transitions taken, one per line. */
function namesOf(last: Last | null): string {
  return (last?.taken ?? []).map((taken) => keyOf(taken.source, taken)).join('\n');
}
