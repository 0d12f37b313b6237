/** Marks a machine's recent path in its chart. */
import type { MachineDefinition, StateDefinition } from '../feed-format.ts';
import { triggerOf, type TransitionRef } from './graph.ts';
import type { Chart, PlacedEdge } from './layout.ts';
import { keyOf, pathTo } from './tree.ts';

/** The boxes that show these states, in the order of their latest entry. A folded state stands for its descendants. */
export function passedIn({ states }: Chart, { root }: MachineDefinition, trail: readonly StateDefinition[]): Chart['states'] {
  const frames = new Set(states.map(({ parentId }) => parentId));
  const boxes = trail.flatMap(({ id }) => {
    const box = pathTo(root, id)
      .flatMap((state) => states.filter((drawn) => drawn.id === state.id))
      .at(-1);
    return box === undefined || frames.has(box.id) ? [] : box;
  });
  return [...new Set(boxes.toReversed())].toReversed();
}

/**
 * Marks the event that last fired on each arrow. If the label has left it out, it replaces the last line.
 * @param fired the keys of the transitions that were taken, the latest first
 */
export function withFired(chart: Chart, { root }: MachineDefinition, fired: readonly string[]): Chart {
  const triggerIn = ({ source, event, index }: TransitionRef): string => {
    const { transitions = [], invokes = [] } = pathTo(root, source).at(-1) ?? {};
    const transition = transitions.find((each) => each.event === event && each.index === index);
    return transition === undefined ? event : triggerOf(transition, invokes);
  };
  const edges = chart.edges.map((edge): PlacedEdge => {
    const { transitions, label } = edge;
    const [ref] = fired.flatMap((key) => transitions.filter((each) => keyOf(each.source, each) === key));
    if (ref === undefined) return edge;
    const trigger = triggerIn(ref);
    const lines = [...label.keys()];
    // The label of an eventless transition has only its guard.
    if (ref.event === '' || transitions.every((other) => triggerIn(other) === trigger)) return { ...edge, firedLines: lines };
    const firedLines = lines.filter((line) => ` ${label[line]} `.includes(` ${trigger} `));
    return firedLines.length > 0
      ? { ...edge, firedLines }
      : { ...edge, label: label.with(-1, `${trigger}, …`), firedLines: lines.slice(-1) };
  });
  return { ...chart, edges };
}
