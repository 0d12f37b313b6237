/**
 * Converts a machine to a graph for layout: states become nested boxes, and transitions labelled edges. Each compound state is laid out on
 * its own, so an edge joins two children of one state, and its label names a source or target that lies deeper. Targetless and self
 * transitions become text lines in their state's box. The module is pure, and shared by the page and the SVG export.
 */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { InvokeDefinition, MachineDefinition, StateDefinition, TransitionDefinition } from '../feed-format.ts';
import { flowOf, wired } from './flow.ts';
import { arrowsIn, mainPartsOf, mainPathOf } from './main-path.ts';
import { textWidth } from './text-width.ts';
import { keyOf, pathsIn, statesIn } from './tree.ts';

export const fonts = { title: 14, line: 12, label: 13, family: '"Liberation Sans", Arial, Helvetica, sans-serif' } as const;
const lineHeight = 15;
const titleHeight = 22;
const paddingX = 12;
const paddingY = 6;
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
const maxTextLength = 48;
/** The longest label line in a row of states, where every character adds to the chart's width. */
const maxRowTextLength = 24;
/** The longest label line beside the main path. */
const maxSideTextLength = 32;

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
  /** `any` is the source of the transitions that a compound state has to its own descendants. */
  readonly type: StateDefinition['type'] | 'initial' | 'any';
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
}

/** How to turn the points of an ELK edge into those of an arrow. */
interface Course {
  readonly isReversed: boolean;
  /** The id of the reversed ELK edge that continues it. */
  readonly wayBack: string | undefined;
}

export interface ChartGraph {
  readonly states: ReadonlyMap<string, ChartState>;
  /** Edges and their courses by the id of their ELK edge. */
  readonly edges: ReadonlyMap<string, ChartEdge>;
  /** The input for ELK. Each edge belongs to the node in whose layout it takes part. */
  readonly root: ElkNode;
  readonly courses: ReadonlyMap<string, Course>;
  /** The number of transitions that are left out because they are not on the main path. */
  readonly foldedArrows: number;
}

export interface ChartOptions {
  /** Ids of states whose inner states are hidden. */
  readonly collapsed?: ReadonlySet<string>;
  /** Draws only state names and arrows. The rest appears in a state's details. */
  readonly isOverview?: boolean;
  /** Draws only the main path, and in addition these states and transitions, by id or key. Default: everything is drawn. */
  readonly besideMainPath?: ReadonlySet<string> | undefined;
}

/** ELK does not inherit these options, so every level sets them. `node bench/charts.ts` measures their effect on legibility. */
const levelOptions = {
  'elk.algorithm': 'layered',
  'elk.edgeRouting': 'ORTHOGONAL',
  // A fixed seed makes the layout deterministic.
  'elk.randomSeed': '1',
  'elk.separateConnectedComponents': 'false',
  'elk.spacing.nodeNode': '20',
  'elk.spacing.edgeNode': '14',
  'elk.spacing.edgeEdge': '12',
  'elk.spacing.edgeLabel': '2',
  'elk.layered.spacing.nodeNodeBetweenLayers': '6',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
};

/** With more arrows beside the spine, or more boxes, in one state, the thorough layout takes minutes, so `quickOptions` apply. */
const maxSideArrows = 35;
const maxBoxes = 100;
const quickOptions = {
  'elk.layered.nodePlacement.strategy': 'BRANDES_KOEPF',
  'elk.layered.thoroughness': '1',
  'elk.layered.crossingMinimization.greedySwitch.type': 'OFF',
};
/** Wraps a long chain of states, such as the steps of a form, to a screen's aspect ratio. */
const rowOptions = { 'elk.layered.wrapping.strategy': 'MULTI_EDGE', 'elk.aspectRatio': '1.6' };
const maxArrowsPerBoxInChain = 1.3;

/** The most transitions that the label of one edge lists, in a chart of the main path. */
const maxMainPathLabels = 3;
/** An inner state with at most this many steps is laid out as a row, because a screen is wider than it is tall. */
const maxStepsInRow = 4;
/** Up to this many regions stand side by side. More are packed to about a screen's aspect ratio. */
const maxRegionsInRow = 4;

/** A transition to one of its targets. `level` is the id of the state in whose layout it takes part. */
interface Arrow {
  readonly level: string;
  readonly source: string;
  readonly target: string;
  readonly ref: TransitionRef;
  readonly kind: TransitionDefinition['kind'];
  /** The trigger, the guard and the actions, as far as they exist. */
  readonly label: readonly string[];
}

export function graphOf(definition: MachineDefinition, options: ChartOptions = {}): ChartGraph {
  const { collapsed = new Set(), isOverview = false, besideMainPath } = options;
  const whole = definition.root;
  const outermost = besideMainPath === undefined ? whole : mainPathOf(whole, besideMainPath);
  const states = new Map<string, ChartState>();
  const edges = new Map<string, ChartEdge>();
  const courses = new Map<string, Course>();
  const paths = pathsIn(whole);
  const main = mainPartsOf(whole);
  const { arrows, crossing } = arrowsOf(outermost, collapsed);
  const byLevel = Map.groupBy(arrows, ({ level }) => level);

  const box = (state: StateDefinition, parentId: string | null, depth: number, mayBeRow: boolean): ElkNode => {
    const { id, type, description } = state;
    const inner = statesIn(paths.get(id)?.at(-1) ?? state).slice(1);
    const isCollapsed = inner.length > 0 && collapsed.has(id);
    const isOuter = state.states.length > 0 && !isCollapsed;
    const title = type === 'history' ? `${state.history === 'deep' ? 'H*' : 'H'}  ${state.key}` : state.key;
    const texts = [...(isOverview ? [] : linesOf(state)), ...(crossing.get(id) ?? [])];
    const { lines, width, height } = placedText(title, texts, isOuter ? columnLines : Infinity);
    states.set(id, { id, parentId, depth, title, type, lines, isCollapsed, description });
    // A collapsed state has room for one more line, in which the page names its active descendant.
    const widths = isCollapsed ? inner.map(({ key }) => textWidth(key, fonts.line) + 2 * paddingX) : [];
    if (isCollapsed) return { id, width: Math.max(width + foldMark, ...widths), height: height + lineHeight };
    if (!isOuter) return { id, width, height };

    const frame = {
      'elk.padding': `[top=${height},left=12,bottom=10,right=12]`,
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      'elk.nodeSize.minimum': `(${width},${height})`,
    };
    if (type === 'parallel') {
      const ratio = state.states.length <= maxRegionsInRow && isOverview ? '8' : '1.6';
      const layoutOptions = { ...frame, 'elk.algorithm': 'rectpacking', 'elk.aspectRatio': ratio, 'elk.spacing.nodeNode': '10' };
      return { id, children: state.states.map((region) => box(region, id, depth + 1, false)), layoutOptions };
    }

    const pseudostate = (kind: 'initial' | 'any', name: string): ElkNode => {
      const own = `${id}#${kind}`;
      states.set(own, {
        id: own,
        parentId: id,
        depth: depth + 1,
        title: name,
        type: kind,
        lines: [],
        isCollapsed: false,
        description: undefined,
      });
      return kind === 'any'
        ? { id: own, width: textWidth(name, fonts.title, true) + 2 * paddingX, height: titleHeight + paddingY }
        : { id: own, width: 10, height: 10, layoutOptions: { 'elk.layered.layering.layerConstraint': 'FIRST' } };
    };
    const own = byLevel.get(id) ?? [];
    const pseudostates = [
      pseudostate('initial', ''),
      ...(own.some(({ source }) => source === `${id}#any`) ? [pseudostate('any', 'any state')] : []),
    ];
    const links = [...Map.groupBy(own, ({ source, target }) => `${source}→${target}`).values()].flatMap((group) => {
      const [first] = group;
      return first === undefined ? [] : [{ source: first.source, target: first.target, group }];
    });
    const defaults = [state, ...state.states.filter((child) => child.type === 'history')].flatMap((from) => {
      const target = paths.get(from.initial ?? '')?.find((_, index, path) => path[index - 1]?.id === id)?.id;
      return target === undefined ? [] : [{ source: from === state ? `${id}#initial` : from.id, target, group: [] }];
    });
    const all: readonly Link[] = [...defaults, ...links];
    const flow = flowOf(
      [...pseudostates, ...state.states].map((child) => child.id),
      all,
      ({ group }) => group.length === 0 || group.some(({ ref }) => main.has(keyOf(ref.source, ref))),
    );
    const isRow = mayBeRow && isOverview && flow.spine.size <= maxStepsInRow;
    const isLarge = all.length - flow.spine.size > maxSideArrows || state.states.length > maxBoxes;
    const children = state.states.map((child) => box(child, id, depth + 1, !isRow && (mayBeRow || depth === 0)));
    const { nodes, wires } = wired([...pseudostates, ...children], all, flow, isRow, !isLarge);
    return {
      id,
      children: nodes,
      edges: wires.map(({ link, from, to, isReversed, next }, index) => {
        const wire = { id: `${id}#${index}`, sources: [from], targets: [to] };
        if (link === undefined) return isReversed ? wire : { ...wire, ...labelled([], false, false) };
        const isOnSpine = flow.spine.has(link);
        const length = isRow ? maxRowTextLength : isOnSpine ? maxTextLength : maxSideTextLength;
        const edge = edgeOf(link, isOverview, length, besideMainPath === undefined ? Infinity : maxMainPathLabels);
        edges.set(wire.id, edge);
        courses.set(wire.id, { isReversed, wayBack: next === undefined ? undefined : `${id}#${next}` });
        return { ...wire, ...labelled(edge.label, isOnSpine, isReversed) };
      }),
      layoutOptions: {
        ...levelOptions,
        ...frame,
        'elk.direction': isRow ? 'RIGHT' : 'DOWN',
        ...(isLarge && quickOptions),
        ...(state.states.length > maxBoxes && all.length < maxArrowsPerBoxInChain * state.states.length && rowOptions),
      },
    };
  };

  const children = [box(outermost, null, 0, false)];
  const layoutOptions = { 'elk.json.shapeCoords': 'ROOT', 'elk.json.edgeCoords': 'ROOT', 'elk.padding': '[top=2,left=2,bottom=2,right=2]' };
  return { states, edges, courses, root: { id: '', children, layoutOptions }, foldedArrows: arrowsIn(whole) - arrowsIn(outermost) };
}

/** Finds the two boxes that each transition joins. One to an ancestor or between regions becomes a line of text in its source. */
function arrowsOf(root: StateDefinition, collapsed: ReadonlySet<string>): { arrows: Arrow[]; crossing: Map<string, PlainLine[]> } {
  const paths = pathsIn(root);
  const arrows: Arrow[] = [];
  const crossing = new Map<string, PlainLine[]>();
  for (const state of statesIn(root)) {
    const out = paths.get(state.id) ?? [];
    const fallback = state.type === 'history' ? paths.get(state.initial ?? '') : undefined;
    if (fallback !== undefined && fallback.at(-2) !== out.at(-2))
      crossing.set(state.id, [{ kind: 'label', text: `default → ${fallback.at(-1)?.key}` }]);
    for (const transition of state.transitions.filter((one) => !isLine(state, one))) {
      for (const id of transition.targets) {
        const into = paths.get(id) ?? [];
        const shared = out.findLastIndex((ancestor, index) => ancestor === into[index]);
        // A parallel state that resets several of its regions gets an arrow in each.
        const isFork = transition.targets.length > 1 && out[shared] === state && state.type === 'parallel';
        const region = into.findIndex(({ type }, index) => index > shared && type === 'compound');
        const isInRegion =
          isFork && region >= 0 && region < into.length - 1 && !into.slice(0, region + 1).some((above) => collapsed.has(above.id));
        const depth = isInRegion ? region : shared;
        const [level, from, to, target] = [into[depth], out[depth + 1], into[depth + 1], into.at(-1)];
        if (level === undefined || target === undefined || out.slice(0, depth + 1).some((above) => collapsed.has(above.id))) continue;
        const ref = { source: state.id, event: transition.event, index: transition.index };
        const [trigger = '', ...more] = labelOf(state, transition);
        if (level.type === 'parallel' || to === undefined) {
          const text = `${truncate([trigger, ...more.filter((line) => line.startsWith('['))].join(' ').trim())} → ${target.key}`;
          crossing.set(state.id, [...(crossing.get(state.id) ?? []), { kind: 'transition', text, transition: ref }]);
          continue;
        }
        arrows.push({
          level: level.id,
          source: from?.id ?? `${level.id}#any`,
          target: to.id,
          ref,
          kind: transition.kind,
          label: [
            ...(from === undefined || from === state ? [] : [`${state.key}:`]),
            trigger,
            ...more,
            ...(to === target ? [] : [`→ ${target.key}`]),
          ].filter((part) => part !== ''),
        });
      }
    }
  }
  return { arrows, crossing };
}

/** All arrows from one box to another. The link from an initial or history pseudostate has none. */
interface Link {
  readonly source: string;
  readonly target: string;
  readonly group: readonly Arrow[];
}

/** Actions are shown only in a detailed chart, and only if the edge has a single transition. */
function edgeOf({ source, target, group }: Link, isOverview: boolean, length: number, most: number): ChartEdge {
  // In an overview, a transition without a guard stands for its guarded alternatives.
  const isGuarded = ({ label }: Arrow): boolean => label.some((part) => part.startsWith('['));
  const isCovered = (one: Arrow): boolean =>
    isGuarded(one) &&
    one.kind !== 'always' &&
    group.some((other) => !isGuarded(other) && other.ref.source === one.ref.source && other.ref.event === one.ref.event);
  const kinds = new Set(group.map(({ kind }) => kind));
  // An edge of several kinds is not dotted, so its label has to say which transition is eventless.
  const partsOf = ({ kind, label }: Arrow): readonly string[] =>
    kind === 'always' && kinds.size > 1 ? label.map((part) => part.replace(/^\[/, 'always [')) : label;
  const labels = group
    .filter((arrow) => !isOverview || !isCovered(arrow))
    .map((arrow) => partsOf(arrow).filter((part) => !part.startsWith('/ ') || (!isOverview && group.length === 1)));
  const distinct = [...new Map(labels.map((parts) => [parts.join(), parts])).values()];
  const listed = distinct.length <= most ? distinct : [...distinct.slice(0, most - 1), [`and ${distinct.length - most + 1} more`]];
  return {
    id: `${source}→${target}${group.length === 0 ? '#default' : ''}`,
    source,
    target,
    transitions: group.map(({ ref }) => ref),
    kind: kinds.size > 1 ? 'event' : (group[0]?.kind ?? 'initial'),
    label: listed.flatMap((parts) => wrapped(parts, length)),
  };
}

/** Joins the parts of a label into lines of about this length. Continuation lines are indented. */
function wrapped(parts: readonly string[], length: number): string[] {
  const lines: string[] = [];
  for (const part of parts.flatMap((whole) => whole.split(/ (?=and |or )/)).map(truncate)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + part.length < length) lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(last === undefined ? part : `\u00a0\u00a0${part}`);
  }
  return lines;
}

function labelled(label: readonly string[], isOnSpine: boolean, isReversed: boolean): Partial<ElkExtendedEdge> {
  // A label stays next to its source. In a layer with states, it could be crossed by an arrow that leaves the flank of one.
  const placement = { 'elk.layered.edgeLabels.centerLabelPlacementStrategy': isReversed ? 'HEAD_LAYER' : 'TAIL_LAYER' };
  const priority = isOnSpine ? '100' : '1';
  return {
    layoutOptions: { 'elk.layered.priority.shortness': priority, 'elk.layered.priority.straightness': priority },
    // An edge without text gets a tiny label too, which leaves room for its arrowhead.
    labels: [
      { text: label.join('\n') || ' ', ...(label.length === 0 ? { width: 4, height: 4 } : labelSize(label)), layoutOptions: placement },
    ],
  };
}

export function labelSize(label: readonly string[]): { width: number; height: number } {
  return {
    width: Math.max(...label.map((line) => textWidth(line, fonts.label))) + 2 * labelPadding,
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
export function labelBaselineOf(line: number): { x: number; y: number } {
  return { x: labelPadding, y: 13 + line * lineHeight };
}

/** Whether a transition is drawn as a text line, because it has no target or targets only its own state. */
function isLine(state: StateDefinition, { targets }: TransitionDefinition): boolean {
  return targets.every((target) => target === state.id);
}

type PlainLine = Omit<ChartLine, 'x' | 'y' | 'width'>;

function linesOf(state: StateDefinition): PlainLine[] {
  const { tags, invokes, entry, exit, transitions } = state;
  const line = (kind: ChartLine['kind'], text: string): PlainLine => ({ kind, text: truncate(text) });
  return [
    ...tags.map((tag) => line('tag', `# ${tag}`)),
    ...invokes.map(({ id, src }) => line('invoke', id === src || sayActor(id) !== id ? `invokes ${src}` : `invokes ${src} as ${id}`)),
    ...(entry.length > 0 ? [line('entry', `entry / ${entry.join(', ')}`)] : []),
    ...(exit.length > 0 ? [line('exit', `exit / ${exit.join(', ')}`)] : []),
    ...transitions
      .filter((transition) => isLine(state, transition))
      .map((transition) => ({
        ...line('transition', `${transition.targets.length > 0 ? '↻ ' : ''}${labelOf(state, transition).join(' ').trim()}`),
        transition: { source: state.id, event: transition.event, index: transition.index },
      })),
  ];
}

/** The trigger, guard and actions. A guarded eventless transition has an empty trigger, because its dotted line shows the kind. */
function labelOf({ invokes }: StateDefinition, transition: TransitionDefinition): string[] {
  const { kind, index, actions, guardLabel: guard = transition.guard } = transition;
  return [
    kind === 'always' && guard !== undefined ? '' : kind === 'always' && index > 0 ? 'otherwise' : triggerOf(transition, invokes),
    ...(guard === undefined ? [] : [`[${guard.replace(/^\(((?:[^()]|\b\([^()]*\))*)\)$/, '$1')}]`]),
    ...(actions.length === 0 ? [] : [`/ ${actions.join(', ')}`]),
  ];
}

/**
 * The display name of an invoked actor. For an id that XState generated, such as `0.kettle.hot`, this is the name of its logic or, if that
 * has none, `effect of hot`.
 */
export function sayActor(id: string, invokes: readonly InvokeDefinition[] = []): string {
  const state = /^\d+\.(?:.*\.)?([^.]+)$/.exec(id)?.[1];
  if (state === undefined) return id;
  // Machines without an id can generate the same one for different actors.
  const [src = 'inline', ...others] = new Set(invokes.filter((invoke) => invoke.id === id).map((invoke) => invoke.src));
  return src === 'inline' || others.length > 0 ? `effect of ${state}` : src;
}

/** Describes what triggers a transition, given the actors that its state invokes. */
export function triggerOf({ kind, event, delay, invokeId = '?' }: TransitionDefinition, invokes: readonly InvokeDefinition[]): string {
  switch (kind) {
    case 'always':
      return 'always';
    case 'after':
      return `after ${durationOf(delay)}`;
    case 'doneState':
      return 'when done';
    case 'doneActor':
      return `${sayActor(invokeId, invokes)} done`;
    case 'errorActor':
      return `${sayActor(invokeId, invokes)} failed`;
    case 'snapshotActor':
      return `${sayActor(invokeId, invokes)} changed`;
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
