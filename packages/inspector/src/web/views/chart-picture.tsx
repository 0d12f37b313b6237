/** Chooses what is drawn of a machine: its outline if it has one, else an automatic layout. Active and searched states are never folded. */
import { useEffect, useMemo, useState } from 'react';
import type { Chart } from '../../chart/layout.ts';
import { openingOf, revealing, statesMatching, type Opening } from '../../chart/opening.ts';
import { outlineChart } from '../../chart/outline.ts';
import { pathTo } from '../../chart/tree.ts';
import type { ActorState, MachineDefinition } from '../../feed-format.ts';
import { chartOf } from '../layout.ts';
import type { Moment } from '../model/moment.ts';
import { displayHooks } from '../model/display-hooks.ts';
import type { Last } from '../model/store.ts';
import { activeStates } from '../model/waiting.ts';
import { Empty } from '../parts/virtual.tsx';
import { ChartCanvas } from './chart-canvas.tsx';

interface Choices {
  /** `null` until the first automatic layout. */
  readonly opening: Opening | null;
  /** The user asked for all states. */
  readonly isWhole: boolean;
  /** The states that the user folded. They stay folded even while active. */
  readonly closed: ReadonlySet<string>;
}

/** The user's choices by definition id, so that they survive a switch to another actor. */
const remembered = new Map<string, Choices>();
const noChoices: Choices = { opening: null, isWhole: false, closed: new Set() };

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

  const { opening, isWhole, closed } = choices;
  const outline = displayHooks.outline(definition);
  const outlined = useMemo(
    () => (outline === undefined || isWhole ? null : outlineChart(definition, outline, new Set([...active, ...found, chosen ?? '']))),
    [definition, outline, isWhole, active, found, chosen],
  );
  const isOutlined = outlined !== null;

  useEffect(() => {
    if (isOutlined) return undefined;
    let isCurrent = true;
    const reveal = (start: Opening, ids: readonly (string | null)[]): Opening =>
      ids.reduce((sofar, id) => revealing(definition, sofar, id), start);
    const draw = async (): Promise<void> => {
      const first = opening ?? (await openingOf(definition, (tried) => chartOf(definition, tried), active));
      if (!isCurrent) return;
      // A state stays unfolded once it has been active, so that a busy machine's layout does not keep changing.
      const open = [...active, chosen].filter(
        (id) => !pathTo(definition.root, id).some((state) => state.id !== id && closed.has(state.id)),
      );
      const kept = reveal(first, open);
      if (kept !== opening) return choose({ opening: kept });
      const shown = reveal(kept, [...found, chosen]);
      const chart = await chartOf(definition, shown);
      if (isCurrent) setLaidOut((before) => (before?.chart === chart ? before : { chart, opening: shown }));
    };
    draw().catch((error: unknown) => isCurrent && setLayoutError(String(error)));
    return () => {
      isCurrent = false;
    };
    // eslint-disable-next-line react/exhaustive-deps -- `choose` is recreated on each render, but its behaviour is the same
  }, [definition, opening, closed, active, found, chosen, isOutlined]);

  // Keep showing the outline while the automatic layout is being computed.
  const fallback = useMemo(() => (outline === undefined ? null : outlineChart(definition, outline, active)), [definition, outline, active]);
  const chart = outlined ?? laidOut?.chart ?? fallback;
  if (layoutError !== null) return <Empty title="Cannot draw the statechart">{layoutError}</Empty>;
  if (chart === null) return <Empty title="Drawing …">The layout engine loads on first use.</Empty>;
  const drawn = chart === laidOut?.chart ? laidOut.opening : null;
  const isOverview = drawn?.isOverview ?? true;
  const showAll = (asOverview: boolean): void =>
    choose({ isWhole: true, closed: new Set(), opening: { folded: new Set(), isOverview: asOverview, hasLabels: true } });
  const fold = (id: string): void => {
    if (drawn === null || opening === null) return showAll(true);
    const one = new Set([id]);
    const isFolded = drawn.folded.has(id);
    const toggled = (ids: ReadonlySet<string>): ReadonlySet<string> => (isFolded ? ids.difference(one) : ids.union(one));
    choose({ opening: { ...opening, folded: toggled(opening.folded) }, closed: toggled(closed) });
  };
  return (
    <ChartCanvas
      chart={chart}
      viewKey={[definition.id, drawn === null, isOverview, drawn?.focus, isWhole].join(' ')}
      name={displayHooks.sayActor(moment.store, moment.store.tracks.get(actor.sessionId)?.name ?? actor.name, moment.position)}
      active={active}
      taken={namesOf(moment.store.lastMoved(actor.sessionId, moment.position))}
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

/** The last transitions taken, as one `source|event|index` per line. That is an edge's id without its target. */
function namesOf(last: Last | null): string {
  return (last?.taken ?? []).map(({ source, event, index }) => `${source}|${event}|${index}`).join('\n');
}
