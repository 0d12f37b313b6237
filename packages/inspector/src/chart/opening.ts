/** Chooses a machine's initial view: its main path, with as many compound states unfolded as are legible without zooming. */
import type { MachineDefinition, StateDefinition } from '../feed-format.ts';
import { fonts, type ChartOptions } from './graph.ts';
import type { Chart } from './layout.ts';
import { mainPathOf } from './main-path.ts';
import { pathTo, statesIn } from './tree.ts';

/** The smallest scale at which a chart opens, which gives labels of 10 px. A chart that does not fit then has to be panned. */
export const legibleScale = 10 / fonts.label;

export interface Opening extends ChartOptions {
  readonly collapsed: ReadonlySet<string>;
}

/**
 * Folds compound states until the main path is legible when scaled to fit: the largest first, and parallel ones last. An active
 * state is folded only if it is a region, and one that holds most of the machine never.
 *
 * @param active ids of the active states
 */
export async function openingOf(
  { root }: MachineDefinition,
  make: (opening: Opening) => Promise<Chart>,
  active: ReadonlySet<string> = new Set(),
): Promise<Opening> {
  const besideMainPath = new Set<string>();
  const inner = statesIn(mainPathOf(root, besideMainPath)).slice(1);
  const sizeOf = (state: StateDefinition): number => statesIn(state).length;
  const isBulk = (state: StateDefinition): boolean => sizeOf(state) > inner.length / 2;
  const rankOf = ({ type }: StateDefinition): number => Number(type === 'parallel');
  const regions = new Set(inner.flatMap(({ type, states }) => (type === 'parallel' ? states : [])));
  const foldable = inner
    .filter((state) => state.states.length > 0 && !isBulk(state) && (regions.has(state) || !active.has(state.id)))
    .toSorted((a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a));
  const folding = (count: number): Opening => ({
    collapsed: new Set(foldable.slice(0, count).map(({ id }) => id)),
    isOverview: true,
    besideMainPath,
  });
  // A binary search, because each layout takes up to some hundred milliseconds.
  let [low, high] = [0, foldable.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (scaleToFit(await make(folding(middle))) >= legibleScale) high = middle;
    else low = middle + 1;
  }
  return folding(low);
}

/** Unfolds the ancestors of a state. */
export function revealing({ root }: MachineDefinition, opening: Opening, state: string | null): Opening {
  const around = new Set(
    pathTo(root, state)
      .slice(0, -1)
      .map(({ id }) => id),
  );
  return { ...opening, collapsed: opening.collapsed.difference(around) };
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

/** The scale at which the whole chart fits the drawing area of a 1440 × 900 screen. It enlarges by at most 10 %. */
export function scaleToFit({ width, height }: Pick<Chart, 'width' | 'height'>): number {
  return Math.min(1.1, 1_110 / width, 570 / height);
}
