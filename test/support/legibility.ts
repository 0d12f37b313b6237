/** Legibility metrics of a chart, for comparing layout changes. */
import { fonts, titleAt } from '#inspector/chart/graph.ts';
import type { Box, Chart } from '#inspector/chart/layout.ts';
import { scaleToFit } from '#inspector/chart/opening.ts';
import { isCrossing, isOverlapping, isThrough, lengthOf, segmentsOf } from '#inspector/chart/segments.ts';

export interface Legibility {
  /** The number of points at which two arrows cross. */
  readonly crossings: number;
  /** The number of overlapping label pairs, plus arrow segments that pass through a label or a state's text. */
  readonly overlaps: number;
  /** The total length of all arrows, in chart units. */
  readonly length: number;
  /** The font size of the labels, in pixels, when the whole chart is scaled to fit the view. */
  readonly labelPx: number;
}

export function legibilityOf(chart: Chart): Legibility {
  const edges = chart.edges.map((edge) => ({ edge, segments: segmentsOf(edge.points) }));
  let crossings = 0;
  for (const [index, { edge, segments }] of edges.entries()) {
    for (const other of edges.slice(index + 1)) {
      // Arrows with a common source or target merge there, which does not count as a crossing.
      if (edge.source === other.edge.source || edge.target === other.edge.target) continue;
      for (const a of segments) for (const b of other.segments) if (isCrossing(a, b)) crossings += 1;
    }
  }
  const labels = chart.edges.flatMap(({ labelBox }) => labelBox ?? []);
  const texts = chart.states.flatMap(textsOf);
  let overlaps = 0;
  for (const [index, label] of labels.entries())
    for (const other of labels.slice(index + 1)) if (isOverlapping(label, other)) overlaps += 1;
  for (const { segments } of edges)
    for (const segment of segments) for (const text of [...texts, ...labels]) if (isThrough(segment, text)) overlaps += 1;
  return {
    crossings,
    overlaps,
    length: Math.round(edges.reduce((sum, { segments }) => sum + segments.reduce((all, segment) => all + lengthOf(segment), 0), 0)),
    labelPx: Math.round(10 * fonts.label * scaleToFit(chart)) / 10,
  };
}

/** The bounding boxes of a state's title and text lines. */
function textsOf({ x, y, title, lines }: Chart['states'][number]): readonly Box[] {
  return [
    ...(title === '' ? [] : [{ x: x + titleAt.x, y: y + 4, width: 8 * title.length, height: titleAt.y - 4 }]),
    ...lines.map((line) => ({ x: x + line.x, y: y + line.y - fonts.line, width: line.width, height: fonts.line })),
  ];
}
