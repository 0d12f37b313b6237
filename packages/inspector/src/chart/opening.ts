/** Chooses a machine's initial view: as much as is legible without zooming, always including the active states. */
import type { MachineDefinition, StateDefinition } from '../feed-format.ts';
import type { ChartOptions } from './graph.ts';
import type { Chart } from './layout.ts';
import { legibilityOf } from './measure.ts';
import { pathTo, statesIn } from './tree.ts';

/** The smallest legible font size. */
export const readablePx = 8;
/** With this many states or more, the layout with details or the one with labels, respectively, is not tried. */
const maxDetailedStates = 30;
const maxLabelledStates = 70;

export interface Opening {
  readonly folded: ReadonlySet<string>;
  readonly isOverview: boolean;
  /** Whether the arrows of an overview are labelled. */
  readonly hasLabels?: boolean;
  /** Id of the only state that is drawn. Default: the root. */
  readonly focus?: string | undefined;
}

export function optionsOf({ folded, ...rest }: Opening): ChartOptions {
  return { ...rest, collapsed: folded };
}

/**
 * Returns the most detailed view that is legible when scaled to fit. It drops details first, then the children of inactive states, then
 * everything outside an active parallel state, and finally the labels.
 *
 * @param active ids of the active states
 */
export async function openingOf(
  definition: MachineDefinition,
  make: (opening: Opening) => Promise<Chart>,
  active: ReadonlySet<string> = new Set(),
): Promise<Opening> {
  const [root, ...inner] = statesIn(definition.root);
  const none = new Set<string>();
  const inactive = new Set(inner.filter(({ id, states }) => states.length > 0 && !active.has(id)).map(({ id }) => id));
  const parallel = root?.type === 'parallel' ? undefined : inner.find(({ id, type }) => type === 'parallel' && active.has(id));
  const overviews: Opening[] = [
    ...(inner.length <= maxDetailedStates || inactive.size === 0 ? [{ folded: none, isOverview: true }] : []),
    ...(inactive.size > 0 ? [{ folded: inactive, isOverview: true }] : []),
    ...(parallel === undefined ? [] : [{ folded: inactive, isOverview: true, focus: parallel.id }]),
  ];
  const candidates: Opening[] = [
    ...(inner.length < maxDetailedStates ? [{ folded: none, isOverview: false }] : []),
    ...(inner.length < maxLabelledStates ? overviews.map((opening) => ({ ...opening, hasLabels: true })) : []),
    ...overviews.filter(({ focus }) => focus === parallel?.id),
  ];
  for (const opening of candidates) {
    if (legibilityOf(await make(opening)).labelPx >= readablePx) return opening;
  }
  return candidates.at(-1) ?? { folded: none, isOverview: false };
}

/** Returns the view with the smallest change that makes a state visible. */
export function revealing(definition: MachineDefinition, opening: Opening, state: string | null): Opening {
  const path = pathTo(definition.root, state).map(({ id }) => id);
  const around = new Set(path.slice(0, -1));
  const { focus } = opening;
  const isOutside =
    focus !== undefined && path.length > 0 && !path.includes(focus) && !pathTo(definition.root, focus).some(({ id }) => id === state);
  const unfolded = around.isDisjointFrom(opening.folded) ? opening : { ...opening, folded: opening.folded.difference(around) };
  return isOutside ? { ...unfolded, focus: undefined } : unfolded;
}

/**
 * Returns the ids of the states whose key contains the text or, if there are none, whose label, tags, events, guards, actions or actors do.
 */
export function statesMatching({ root }: MachineDefinition, text: string): readonly string[] {
  const wanted = normalized(text);
  const textsOf = ({ key, words, tags, entry, exit, invokes, transitions }: StateDefinition): readonly string[] => [
    key,
    words?.name ?? '',
    ...tags,
    ...entry,
    ...exit,
    ...invokes.map(({ src }) => src),
    ...transitions.flatMap(({ kind, event, guard = '', actions }) => [kind === 'event' ? event : '', guard, ...actions]),
  ];
  const has = (candidate: string): boolean => normalized(candidate).includes(wanted);
  if (wanted === '') return [];
  const states = statesIn(root);
  const named = states.filter(({ key }) => has(key));
  return (named.length > 0 ? named : states.filter((state) => textsOf(state).some(has))).map(({ id }) => id);
}

/** Normalizes text for searching, so that "Hosting-Jupyter" finds `hostingJupyter`. */
function normalized(text: string): string {
  return text.toLowerCase().replaceAll(/[\s_-]/g, '');
}
