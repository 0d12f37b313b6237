/** Computes a chart's coordinates. ELK is injected, because the page runs it in a worker and the command line in its own thread. */
import type { ElkNode } from 'elkjs/lib/elk-api.js';
import type { MachineDefinition } from '../feed-format.ts';
import { graphOf, type ChartEdge, type ChartOptions, type ChartState } from './graph.ts';

export interface LayoutEngine {
  layout(graph: ElkNode): Promise<ElkNode>;
}

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** The corner radius of a box. A history state is fully rounded, to mark it as a pseudostate. */
export function cornerOf({ type, height }: ChartState & Box, corner: number): number {
  return type === 'history' ? height / 2 : corner;
}

/** All coordinates are absolute, regardless of nesting. Parent states precede their children. */
export interface Chart {
  readonly width: number;
  readonly height: number;
  readonly states: readonly (ChartState & Box)[];
  readonly edges: readonly PlacedEdge[];
  /** The number of transitions that are left out because they are not on the main path. */
  readonly foldedArrows: number;
}

export interface PlacedEdge extends ChartEdge {
  /** From the border of the source to that of the target. */
  readonly points: readonly { readonly x: number; readonly y: number }[];
  readonly labelBox: Box | null;
  /** If it was recently taken, the indexes of the label's lines that name the event. */
  readonly firedLines?: readonly number[];
}

export async function layoutChart(definition: MachineDefinition, engine: LayoutEngine, options: ChartOptions = {}): Promise<Chart> {
  const graph = graphOf(definition, options);
  const laidOut = await engine.layout(graph.root);
  const states: (ChartState & Box)[] = [];
  const edges: PlacedEdge[] = [];
  const visit = (node: ElkNode): void => {
    const state = graph.states.get(node.id);
    if (state !== undefined) states.push({ ...state, ...boxOf(node) });
    const pointsOf = (id: string | undefined): PlacedEdge['points'] =>
      (node.edges?.find((edge) => edge.id === id)?.sections ?? []).flatMap(({ startPoint, bendPoints, endPoint }) =>
        [startPoint, ...(bendPoints ?? []), endPoint].map(({ x, y }) => ({ x: tenth(x), y: tenth(y) })),
      );
    for (const { id, labels: [label] = [] } of node.edges ?? []) {
      const [about, course] = [graph.edges.get(id), graph.courses.get(id)];
      if (about === undefined || course === undefined) continue;
      const points = course.isReversed ? pointsOf(id).toReversed() : [...pointsOf(id), ...pointsOf(course.wayBack).toReversed().slice(1)];
      edges.push({ ...about, points, labelBox: label === undefined || about.label.length === 0 ? null : boxOf(label) });
    }
    for (const child of node.children ?? []) visit(child);
  };
  visit(laidOut);
  return { width: tenth(laidOut.width), height: tenth(laidOut.height), states, edges, foldedArrows: graph.foldedArrows };
}

function boxOf({ x, y, width, height }: Partial<Box>): Box {
  return { x: tenth(x), y: tenth(y), width: tenth(width), height: tenth(height) };
}

function tenth(value = 0): number {
  return Math.round(value * 10) / 10;
}
