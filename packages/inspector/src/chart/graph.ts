/**
 * Converts a machine to a graph for layout: states become nested boxes, and transitions labelled edges. Targetless and self transitions
 * become text lines in their state's box. The module is pure, and shared by the page and the SVG export.
 */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { MachineDefinition, StateDefinition, TransitionDefinition } from '../feed-format.ts';
import { isCrossing, placeIn, placesOf, wayOf, type Places } from './regions.ts';
import { textWidth } from './text-width.ts';
import { partOf } from './tree.ts';

/** An outline has larger labels, because it is scaled down to fit the window. */
export const fonts = {
  title: 14,
  line: 11,
  label: 11,
  outlineLabel: 14,
  family: '"Liberation Sans", Arial, Helvetica, sans-serif',
} as const;
const lineHeight = 15;
const titleHeight = 22;
const paddingX = 12;
const paddingY = 8;
const labelPadding = 4;
/**
 * A compound state wraps its text into columns of this many lines. Its box is wide anyway, and a taller header would push its children
 * down.
 */
const columnLines = 6;
const columnGap = 24;
/** The width reserved for the icon of a collapsed state. */
const foldMark = 16;
/** Longer texts are truncated. The page shows the full text in a state's details. */
const maxTextLength = 44;

/** One line of text in a state's box, below the title. */
export interface ChartLine {
  readonly kind: 'invoke' | 'entry' | 'exit' | 'transition' | 'tag' | 'label';
  readonly text: string;
  /** The start of the baseline, relative to the box's top left corner. */
  readonly x: number;
  readonly y: number;
  readonly width: number;
  /** Set if `kind` is `transition`. */
  readonly transition?: TransitionRef;
}

/** Identifies a transition by its source state's id, its event, and its index among that state's transitions for the event. */
export interface TransitionRef {
  readonly source: string;
  readonly event: string;
  readonly index: number;
}

export interface ChartState {
  readonly id: string;
  readonly parentId: string | null;
  readonly depth: number;
  readonly title: string;
  readonly type: StateDefinition['type'] | 'initial';
  readonly lines: readonly ChartLine[];
  /** Whether its inner states are hidden. */
  readonly isCollapsed: boolean;
  readonly description: string | undefined;
}

export interface ChartEdge {
  readonly id: string;
  readonly source: string;
  readonly target: string;
  /** All transitions from `source` to `target`. Empty for the edge from an initial pseudostate. */
  readonly transitions: readonly TransitionRef[];
  readonly kind: TransitionDefinition['kind'] | 'initial';
  /** Lines of the label. */
  readonly label: readonly string[];
  /** The font size of the label. Default: `fonts.label`. */
  readonly fontSize?: number;
}

export interface ChartGraph {
  readonly states: ReadonlyMap<string, ChartState>;
  readonly edges: ReadonlyMap<string, ChartEdge>;
  /** The input for ELK. Each edge belongs to the node in whose layout it takes part. */
  readonly root: ElkNode;
}

export interface ChartOptions {
  /** Ids of states whose inner states are hidden. */
  readonly collapsed?: ReadonlySet<string>;
  /** Draws only state names and arrows. The rest appears in a state's details. */
  readonly isOverview?: boolean;
  /** Whether an overview reserves space for edge labels. */
  readonly hasLabels?: boolean;
  /** Id of the only state that is drawn. Default: the root. */
  readonly focus?: string | undefined;
}

/** ELK does not inherit these options, so every level sets them. `node bench/charts.ts` measures their effect on legibility. */
const levelOptions = {
  'elk.spacing.nodeNode': '16',
  'elk.spacing.edgeNode': '10',
  'elk.spacing.edgeEdge': '8',
  'elk.spacing.edgeLabel': '4',
  'elk.layered.spacing.nodeNodeBetweenLayers': '18',
  'elk.layered.spacing.edgeNodeBetweenLayers': '10',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
  'elk.layered.considerModelOrder.strategy': 'NONE',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
};

/** With more arrows or boxes than these limits, the thorough layout takes minutes, so `quickOptions` apply. */
export const mostArrows = 150;
const maxBoxes = 100;
const quickOptions = {
  'elk.layered.nodePlacement.strategy': 'BRANDES_KOEPF',
  'elk.layered.thoroughness': '1',
  'elk.layered.crossingMinimization.greedySwitch.type': 'OFF',
};
/** Wraps a long chain of states, such as the steps of a form, to a screen's aspect ratio. */
const rowOptions = { 'elk.layered.wrapping.strategy': 'MULTI_EDGE', 'elk.aspectRatio': '1.6' };
const maxArrowsPerBoxInChain = 1.3;

/** Error and timeout edges get a low priority, so that the happy path is drawn short and straight. */
const priorityOf = (kind: ChartEdge['kind']): Record<string, string> => {
  const priority = kind === 'errorActor' || kind === 'after' ? '1' : '10';
  return {
    'elk.layered.priority.direction': priority,
    'elk.layered.priority.shortness': priority,
    'elk.layered.priority.straightness': priority,
  };
};

const layoutOptions = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
  'elk.json.shapeCoords': 'ROOT',
  'elk.json.edgeCoords': 'ROOT',
  'elk.edgeRouting': 'ORTHOGONAL',
  // A fixed seed makes the layout deterministic.
  'elk.randomSeed': '1',
};

/** Packs the regions of a parallel state into a rectangle with about a screen's aspect ratio. */
const packingOptions = {
  'elk.algorithm': 'rectpacking',
  'elk.hierarchyHandling': 'SEPARATE_CHILDREN',
  'elk.aspectRatio': '1.8',
  'elk.spacing.nodeNode': '16',
};

export function graphOf(definition: MachineDefinition, options: ChartOptions = {}): ChartGraph {
  const { collapsed = new Set(), isOverview = false, hasLabels = false, focus } = options;
  const outermost = focus === undefined ? definition.root : partOf(definition.root, focus);
  const states = new Map<string, ChartState>();
  const edges = new Map<string, ChartEdge>();
  const places = placesOf(outermost, collapsed);
  /** Edges by the id of the region that contains them. Edges outside any region have the key `''`. */
  const inside = new Map<string, ElkExtendedEdge[]>();
  const add = (edge: ChartEdge, region: string): void => {
    const place = `${region}|${edge.source}|${edge.target}|${edge.transitions.length === 0 ? 'initial' : ''}`;
    const before = between.get(place);
    between.set(place, { region, edge: before === undefined ? edge : merged(before.edge, edge) });
  };
  /** One edge for each ordered pair of boxes, however many transitions it represents. */
  const between = new Map<string, { readonly region: string; readonly edge: ChartEdge }>();

  const levelOptionsNow = (): Readonly<Record<string, string>> => ({
    ...levelOptions,
    ...((edges.size > mostArrows || places.size > maxBoxes) && quickOptions),
    ...(places.size > maxBoxes && edges.size < maxArrowsPerBoxInChain * places.size && rowOptions),
  });

  const box = (state: StateDefinition, parentId: string | null, depth: number): ElkNode => {
    const isCollapsed = state.states.length > 0 && collapsed.has(state.id);
    const title = state.type === 'history' ? `${state.history === 'deep' ? 'H*' : 'H'}  ${state.key}` : state.key;
    const isOuter = state.states.length > 0 && !isCollapsed;
    const { lines, width, height } = placedText(title, isOverview ? [] : linesOf(state, places), isOuter ? columnLines : Infinity);
    states.set(state.id, { id: state.id, parentId, depth, title, type: state.type, lines, isCollapsed, description: state.description });
    if (!isOuter) return { id: state.id, width: width + (isCollapsed ? foldMark : 0), height };

    const children = state.states.map((child) => box(child, state.id, depth + 1));
    if (state.initial !== undefined) {
      const id = initialId(state.id);
      states.set(id, {
        id,
        parentId: state.id,
        depth: depth + 1,
        title: '',
        type: 'initial',
        lines: [],
        isCollapsed: false,
        description: undefined,
      });
      children.unshift({ id, width: 10, height: 10, layoutOptions: { 'elk.layered.layering.layerConstraint': 'FIRST' } });
    }
    const top = height + paddingY;
    const isParallel = state.type === 'parallel';
    return {
      id: state.id,
      children: isParallel
        ? children.map((region) => ({
            id: `${region.id}#region`,
            children: [region],
            edges: inside.get(region.id) ?? [],
            layoutOptions: { ...layoutOptions, ...levelOptionsNow(), 'elk.padding': '[top=0,left=0,bottom=0,right=0]' },
          }))
        : children,
      layoutOptions: {
        ...(isParallel ? packingOptions : levelOptionsNow()),
        'elk.padding': `[top=${top},left=16,bottom=16,right=16]`,
        'elk.nodeSize.constraints': 'MINIMUM_SIZE',
        // The layered algorithm lays out a downward graph transposed, and does not transpose this size with it.
        'elk.nodeSize.minimum': isParallel ? `(${width},${top})` : `(${top},${width})`,
      },
    };
  };

  const link = (state: StateDefinition): void => {
    if (state.initial !== undefined && !collapsed.has(state.id)) {
      const way = wayOf(places, state.id, state.initial);
      add(
        {
          id: `${initialId(state.id)}→`,
          source: state.type === 'history' ? way.from : initialId(state.id),
          target: way.to,
          transitions: [],
          kind: 'initial',
          label: [],
        },
        way.region,
      );
    }
    for (const transition of state.transitions) {
      const { event, index } = transition;
      for (const target of transition.targets) {
        const way = wayOf(places, state.id, target);
        if (isLine(state, transition) || way.from === way.to) continue;
        const label = labelOf(transition);
        const [trigger = '', ...more] = isOverview ? [shortLabelOf(label)] : label;
        add(
          {
            id: `${state.id}|${event}|${index}|${target}`,
            source: way.from,
            target: way.to,
            transitions: [{ source: state.id, event, index }],
            kind: transition.kind,
            label: [
              truncate(`${way.leaves ? `${state.key}: ` : ''}${trigger}${way.enters ? ` → ${placeIn(places, target).key}` : ''}`),
              ...more,
            ],
          },
          way.region,
        );
      }
    }
    if (!collapsed.has(state.id)) for (const child of state.states) link(child);
  };

  link(outermost);
  for (const { region, edge } of between.values()) {
    edges.set(edge.id, edge);
    inside.set(region, [...(inside.get(region) ?? []), elkEdge(edge, isOverview && !hasLabels)]);
  }
  const root = box(outermost, null, 0);
  return {
    states,
    edges,
    root: {
      id: '',
      children: [root],
      edges: inside.get('') ?? [],
      layoutOptions: { ...layoutOptions, ...levelOptionsNow(), 'elk.padding': '[top=12,left=12,bottom=12,right=12]' },
    },
  };
}

/** Merges two edges between the same boxes. Each transition gets one label line; its actions appear only in the side panel. */
function merged(one: ChartEdge, other: ChartEdge): ChartEdge {
  const lineOf = ({ transitions, label }: ChartEdge): readonly string[] => (transitions.length > 1 ? label : [shortLabelOf(label)]);
  return {
    ...one,
    transitions: [...one.transitions, ...other.transitions],
    kind: one.kind === other.kind ? one.kind : 'event',
    label: [...new Set([...lineOf(one), ...lineOf(other)])].filter((line) => line !== ''),
  };
}

function initialId(stateId: string): string {
  return `${stateId}#initial`;
}

function elkEdge({ id, source, target, kind, label }: ChartEdge, isBare: boolean): ElkExtendedEdge {
  const edge = { id, sources: [source], targets: [target], layoutOptions: priorityOf(kind) };
  if (label.length === 0 || isBare) return edge;
  const { width, height } = labelSize(label);
  return {
    ...edge,
    labels: [
      {
        id: `${id}#label`,
        text: label.join('\n'),
        width,
        height,
        layoutOptions: { 'elk.edgeLabels.placement': 'CENTER' },
      },
    ],
  };
}

export function labelSize(label: readonly string[], fontSize: number = fonts.label): { width: number; height: number } {
  return {
    width: Math.max(...label.map((line) => textWidth(line, fontSize))) + 2 * labelPadding,
    height: label.length * lineHeight + labelPadding,
  };
}

function placedText(title: string, texts: readonly PlainLine[], perColumn: number): { lines: ChartLine[]; width: number; height: number } {
  const rows = Math.min(texts.length, perColumn);
  const lines: ChartLine[] = [];
  let x: number = paddingX;
  let right = x + textWidth(title, fonts.title, true);
  for (let first = 0; first < texts.length; first += rows) {
    const column = texts
      .slice(first, first + rows)
      .map((line, row) => ({ ...line, x, y: titleHeight + 13 + row * lineHeight, width: textWidth(line.text, fonts.line) }));
    lines.push(...column);
    const end = x + Math.max(...column.map(({ width }) => width));
    right = Math.max(right, end);
    x = end + columnGap;
  }
  return { lines, width: Math.max(88, right + paddingX), height: titleHeight + rows * lineHeight + paddingY };
}

/** The start of the title's baseline, relative to the box's top left corner. */
export const titleAt = { x: paddingX, y: 18 } as const;

/** The start of a label line's baseline, relative to the label's top left corner. */
export function labelBaselineOf(line: number, fontSize: number = fonts.label): { x: number; y: number } {
  return { x: labelPadding, y: 12 + line * lineHeight + (fontSize - fonts.label) / 2 };
}

/** Whether a transition is drawn as a text line, because it has no target or targets only its own state. */
function isLine(state: StateDefinition, { targets }: TransitionDefinition): boolean {
  return targets.every((target) => target === state.id);
}

type PlainLine = Omit<ChartLine, 'x' | 'y' | 'width'>;

function linesOf(state: StateDefinition, places: Places): PlainLine[] {
  const { tags, invokes, entry, exit, transitions } = state;
  const line = (kind: ChartLine['kind'], text: string): PlainLine => ({ kind, text: truncate(text) });
  return [
    ...tags.map((tag) => line('tag', `# ${tag}`)),
    ...invokes.map(({ id, src }) => line('invoke', id === src || sayActor(id) !== id ? `invokes ${src}` : `invokes ${src} as ${id}`)),
    ...(entry.length > 0 ? [line('entry', `entry / ${entry.join(', ')}`)] : []),
    ...(exit.length > 0 ? [line('exit', `exit / ${exit.join(', ')}`)] : []),
    ...transitions.flatMap((transition) => {
      const crossingTargets = isLine(state, transition) ? [] : transition.targets.filter((target) => isCrossing(places, state.id, target));
      if (crossingTargets.length === 0 && !isLine(state, transition)) return [];
      const arrow = crossingTargets.length === 0 ? '' : ` → ${crossingTargets.map((target) => placeIn(places, target).key).join(', ')}`;
      return {
        ...line(
          'transition',
          `${isLine(state, transition) && transition.targets.length > 0 ? '↻ ' : ''}${labelOf(transition).join(' ')}${arrow}`,
        ),
        transition: { source: state.id, event: transition.event, index: transition.index },
      };
    }),
  ];
}

function labelOf(transition: TransitionDefinition): string[] {
  const { guard, actions } = transition;
  return [
    truncate(triggerOf(transition)),
    ...(guard === undefined ? [] : [truncate(`[${guard}]`)]),
    ...(actions.length === 0 ? [] : [truncate(`/ ${actions.join(', ')}`)]),
  ];
}

/** Joins a label into one line, without the actions. */
function shortLabelOf(label: readonly string[]): string {
  return truncate(label.filter((line) => !line.startsWith('/ ')).join(' '));
}

/** The display name of an invoked actor. An id that XState generated, such as `0.kettle.hot`, becomes `effect of hot`. */
export function sayActor(id: string): string {
  const state = /^\d+\.(?:.*\.)?([^.]+)$/.exec(id)?.[1];
  return state === undefined ? id : `effect of ${state}`;
}

/** Describes what triggers a transition. */
export function triggerOf({ kind, event, delay, invokeId }: Pick<TransitionDefinition, 'kind' | 'event' | 'delay' | 'invokeId'>): string {
  switch (kind) {
    case 'always':
      return 'always';
    case 'after':
      return `after ${durationOf(delay)}`;
    case 'doneState':
      return 'when done';
    case 'doneActor':
      return `${sayActor(invokeId ?? '?')} done`;
    case 'errorActor':
      return `${sayActor(invokeId ?? '?')} failed`;
    case 'snapshotActor':
      return `${sayActor(invokeId ?? '?')} changed`;
    case 'event':
      return event;
  }
}

/** Formats a delay, such as 1500 as `1.5 s`. A named delay keeps its name. */
export function durationOf(delay: number | string | undefined): string {
  const ms = typeof delay === 'string' && /^\d+$/.test(delay) ? Number(delay) : delay;
  if (typeof ms !== 'number') return ms ?? '?';
  if (ms < 1_000) return `${ms} ms`;
  return ms < 120_000 ? `${ms / 1_000} s` : `${ms / 60_000} min`;
}

function truncate(text: string): string {
  return text.length <= maxTextLength ? text : `${text.slice(0, maxTextLength - 1)}…`;
}
