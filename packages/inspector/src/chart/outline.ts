/**
 * A chart of the main path through a machine, at positions that its author chose. Side states appear only while they are active or
 * selected, and never move the others.
 */
import type { MachineDefinition, StateDefinition, TransitionDefinition } from '../feed-format.ts';
import { fonts, titleAt, triggerOf, type ChartEdge, type ChartState } from './graph.ts';
import type { Box, Chart } from './layout.ts';
import { arrowsIn } from './main-path.ts';
import { routed } from './routes.ts';
import { isOverlapping } from './segments.ts';
import { textWidth } from './text-width.ts';
import { keyOf, pathTo, statesIn } from './tree.ts';

/** The top left corner of a state. */
type Corner = readonly [x: number, y: number];

/** Positions by state path, such as `alive.member.follower`. Parent states are sized to enclose their children. */
export interface Outline {
  readonly main: Readonly<Record<string, Corner>>;
  /**
   * States that are drawn only while active or selected, so several may share a position. The key `parent.*` gives the position of every
   * other child of `parent`, which is drawn without arrows.
   */
  readonly side: Readonly<Record<string, Corner>>;
  /** Compound states that have a fixed box. */
  readonly frames?: Readonly<Record<string, Box>>;
  readonly width: number;
  readonly height: number;
}

const leaf = { width: 150, height: 46 } as const;
const padding = { side: 16, top: 30, bottom: 14 } as const;
/** The geometry of an active descendant that is drawn inside a positioned state. */
const nested = { inset: 6, top: 23, height: 23 } as const;
const maxLabelLines = 2;
const maxLineLength = 32;
/** Caches routed edges. Routing takes longer than an animation frame, and a machine cycles through the same few layouts. */
const routes = new WeakMap<StateDefinition, Map<string, Chart['edges']>>();

type Placed = ChartState & Box;

/**
 * @param wanted ids of the states that must be visible
 * @param passed ids of states that are drawn too, if they have a position of their own
 * @returns `null` if the outline has no position for one of them, or if two boxes would overlap
 */
export function outlineChart(
  definition: MachineDefinition,
  outline: Outline,
  wanted: ReadonlySet<string>,
  passed: readonly string[] = [],
): Chart | null {
  const { root } = definition;
  const states: Placed[] = [];
  /** The box at which the arrows of each state end. */
  const boxOf = new Map<string, string>();

  const place = (state: StateDefinition, path: string, parentId: string, depth: number): Placed[] => {
    const isWanted = statesIn(state).some(({ id }) => wanted.has(id));
    const named =
      outline.main[path] ?? (isWanted || statesIn(state).some(({ id }) => passed.includes(id)) ? outline.side[path] : undefined);
    const isFrame = Object.keys(outline.main).some((main) => main.startsWith(`${path}.`)) || outline.frames?.[path] !== undefined;
    const corner = named ?? (isWanted && !isFrame ? outline.side[path.replace(/[^.]*$/, '*')] : undefined);
    const about = { id: state.id, parentId, depth, title: state.key, type: state.type, description: state.description, lines: [] };
    if (corner !== undefined) {
      if (named !== undefined) for (const { id } of statesIn(state)) boxOf.set(id, state.id);
      return placedLeaf(state, { ...about, isCollapsed: false, x: corner[0], y: corner[1], ...leaf }, wanted);
    }
    const inner = state.states.flatMap((child) => place(child, `${path}.${child.key}`, state.id, depth + 1));
    if (inner.length === 0) return [];
    boxOf.set(state.id, state.id);
    return [{ ...about, isCollapsed: false, ...(outline.frames?.[path] ?? enclosingBox(inner)) }, ...inner];
  };
  for (const state of root.states) states.push(...place(state, state.key, root.id, 1));

  const shown = new Set([root.id, ...states.flatMap(({ id }) => pathTo(root, id).map((state) => state.id))]);
  if (statesIn(root).some(({ id }) => wanted.has(id) && !shown.has(id))) return null;
  const collides = (one: Placed): boolean =>
    states.some((other) => other !== one && other.parentId === one.parentId && isOverlapping(one, other));
  if (states.some(collides)) return passed.length === 0 ? null : outlineChart(definition, outline, wanted, passed.slice(1));

  const known = routes.get(root) ?? new Map<string, Chart['edges']>();
  routes.set(root, known);
  const boxes = states.filter(({ height }) => height !== nested.height);
  const key = boxes.map(({ id, x, y, height }) => [boxOf.get(id), x, y, height]).join();
  const edges = known.get(key) ?? routed(edgesOf(root, boxOf), boxes, outline);
  known.set(key, edges);
  const drawn = new Set(edges.flatMap(({ transitions }) => transitions.map((ref) => keyOf(ref.source, ref))));
  return { width: outline.width, height: outline.height, states, edges, foldedArrows: arrowsIn(root) - drawn.size };
}

/** The boxes for a positioned state. It shows its innermost wanted descendant if it has one, and otherwise its label. */
function placedLeaf(state: StateDefinition, box: Placed, wanted: ReadonlySet<string>): Placed[] {
  const inner = state.states.flatMap(statesIn).findLast(({ id }) => wanted.has(id));
  if (inner !== undefined) {
    const { inset, top, height } = nested;
    const outer = { ...box, height: top + height + inset };
    const { id, key: title, type, description } = inner;
    const width = box.width - 2 * inset;
    return [outer, { ...box, id, title, type, description, parentId: state.id, x: box.x + inset, y: box.y + top, width, height }];
  }
  const text = state.words?.name ?? '';
  const addsInformation = text !== '' && text.replaceAll(' ', '').toLowerCase() !== state.key.toLowerCase();
  const width = Math.min(textWidth(text, fonts.line), box.width - titleAt.x - 4);
  return [
    { ...box, isCollapsed: state.states.length > 0, lines: addsInformation ? [{ kind: 'label', text, x: titleAt.x, y: 35, width }] : [] },
  ];
}

function enclosingBox(boxes: readonly Box[]): Box {
  const x = Math.min(...boxes.map((box) => box.x)) - padding.side;
  const y = Math.min(...boxes.map((box) => box.y)) - padding.top;
  return {
    x,
    y,
    width: Math.max(...boxes.map((box) => box.x + box.width)) + padding.side - x,
    height: Math.max(...boxes.map((box) => box.y + box.height)) + padding.bottom - y,
  };
}

/** One arrow for all transitions between two boxes. One that enters a compound state ends at its initial state. */
function edgesOf(root: StateDefinition, boxOf: ReadonlyMap<string, string>): ChartEdge[] {
  const entered = (id: string): string | undefined => {
    const initial = pathTo(root, id).at(-1)?.initial;
    return initial !== undefined && boxOf.get(initial) === initial ? entered(initial) : boxOf.get(id);
  };
  const edges = new Map<string, ChartEdge>();
  for (const state of statesIn(root)) {
    const source = boxOf.get(state.id);
    for (const transition of state.transitions) {
      const { event, index, kind } = transition;
      for (const target of transition.targets.map(entered)) {
        if (source === undefined || target === undefined || source === target) continue;
        const id = `${source}→${target}`;
        const before = edges.get(id);
        // If the arrow already has a label, a transition of a hidden child state does not extend it.
        const lines = [...(before?.label ?? []), ...(before === undefined || source === state.id ? labelOf(state, transition) : [])];
        edges.set(id, {
          id,
          source,
          target,
          transitions: [...(before?.transitions ?? []), { source: state.id, event, index }],
          kind: before === undefined || before.kind === kind ? kind : 'event',
          label: [...new Set(lines)].slice(0, maxLabelLines),
        });
      }
    }
  }
  return [...edges.values()];
}

/** The trigger and guard, split into lines if long. An eventless transition omits "always", because its dotted line shows that. */
function labelOf({ invokes }: StateDefinition, transition: TransitionDefinition): readonly string[] {
  const { kind, guardLabel: guard = transition.guard } = transition;
  if (guard === undefined) return [triggerOf(transition, invokes)];
  const text = `${kind === 'always' ? '' : `${triggerOf(transition, invokes)} `}[${guard.replace(/^\((.*)\)$/, '$1')}]`;
  const parts = text.length <= maxLineLength ? [text] : text.split(/ (?=and |or |\[)/);
  const lines = [...parts.slice(0, maxLabelLines - 1), parts.slice(maxLabelLines - 1).join(' ')].filter((line) => line !== '');
  return lines.map((line) => (line.length <= maxLineLength ? line : `${line.slice(0, maxLineLength - 1)}…`));
}
