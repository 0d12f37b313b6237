/** The shapes of a statechart: states, arrows and labels. */
import { memo, useRef } from 'react';
import { fonts, labelBaselineOf, titleAt } from '../../chart/graph.ts';
import { cornerOf, type Box, type Chart, type PlacedEdge } from '../../chart/layout.ts';
import { textWidth } from '../../chart/text-width.ts';
import { keyOf } from '../../chart/tree.ts';

interface DrawingProps {
  readonly chart: Chart;
  readonly active: ReadonlySet<string>;
  readonly taken: string;
  /** The keys of the transitions that the machine could take now. */
  readonly possible: ReadonlySet<string>;
  /** The boxes that were recently passed, oldest first. */
  readonly trail: Chart['states'];
  readonly chosen: string | null;
  readonly hovered: string | null;
  readonly found: string;
  readonly onChoose: (id: string | null) => void;
  readonly onHover: (id: string | null) => void;
  readonly onFold: (id: string) => void;
}

/** The props are strings or stable references, so that `memo` skips a render when nothing has changed. */
export const Drawing = memo(function Drawing(props: DrawingProps) {
  const { chart, active, taken, possible, trail, chosen, hovered, found, onChoose, onHover, onFold } = props;
  const lastTaken = new Set(taken.split('\n'));
  const marked = new Set(found.split('\n'));
  const parents = new Set(chart.states.map(({ parentId }) => parentId));
  const activeParents = new Set(chart.states.filter(({ id }) => active.has(id)).map(({ parentId }) => parentId));
  const types = new Map(chart.states.map(({ id, type }) => [id, type]));
  const isPossible = ({ transitions }: PlacedEdge): boolean => transitions.some((ref) => possible.has(keyOf(ref.source, ref)));
  const isTaken = ({ transitions }: PlacedEdge): boolean => transitions.some((ref) => lastTaken.has(keyOf(ref.source, ref)));
  const isOf = ({ source, target }: PlacedEdge, id: string | null): boolean => source === id || target === id;
  // Taken and enabled edges are drawn last, on top of the others.
  const edges = chart.edges.toSorted((a, b) => Number(isTaken(a)) - Number(isTaken(b)) || Number(isPossible(a)) - Number(isPossible(b)));
  // A pointer press focuses and thereby selects a state before `click` fires, so the toggle needs the earlier selection.
  const chosenBefore = useRef<string | null>(null);
  return (
    <>
      {chart.states.map((state) => {
        const { id, x, y, width, height, type, title, lines, isCollapsed, parentId, description } = state;
        if (type === 'initial') return <circle key={id} className="sc-initial" cx={x + width / 2} cy={y + height / 2} r={width / 2} />;
        if (type === 'any')
          return (
            <g key={id} className="sc-any">
              <rect x={x} y={y} width={width} height={height} rx={8} />
              <text fontFamily={fonts.family} fontSize={fonts.title} x={x + width / 2} y={y + titleAt.y}>
                {title}
              </text>
            </g>
          );
        const isActive = active.has(id);
        const isOuter = parents.has(id);
        // The accessible name contains the visible text, so that speech input finds the state.
        const visibleText = [title, ...lines.map(({ text }) => text)].join(' ');
        const classes = [
          'sc-state',
          isOuter ? type : 'leaf',
          ...(isActive ? ['active'] : []),
          ...(!isActive && trail.some((box) => box.id === id) ? ['passed'] : []),
          ...(isActive && !activeParents.has(id) ? ['innermost'] : []),
          ...(parentId !== null && types.get(parentId) === 'parallel' ? ['region'] : []),
          ...(type === 'final' ? ['final'] : []),
          ...(chosen === id ? ['chosen'] : []),
          ...(marked.has(id) ? ['found'] : []),
          ...(isCollapsed ? ['collapsed'] : []),
        ];
        return (
          <g
            key={id}
            className={classes.join(' ')}
            data-state={id}
            tabIndex={0}
            role="button"
            aria-label={`State ${visibleText}${isActive ? ', active' : ''}${isCollapsed ? ', folded' : ''}`}
            aria-pressed={chosen === id}
            onPointerDown={() => {
              chosenBefore.current = chosen;
            }}
            onClick={() => onChoose(chosenBefore.current === id ? null : id)}
            onFocus={() => onChoose(id)}
            onPointerEnter={() => onHover(id)}
            onPointerLeave={() => onHover(null)}
            onDoubleClick={() => (isOuter || isCollapsed) && onFold(id)}
            onKeyDown={(event) => {
              if (event.key === 'Enter') onChoose(chosen === id ? null : id);
            }}
          >
            {description !== undefined && <title>{description}</title>}
            <rect x={x} y={y} width={width} height={height} rx={cornerOf(state, 8)} />
            {type === 'final' && <rect className="inner" x={x + 3} y={y + 3} width={width - 6} height={height - 6} rx={6} />}
            {/* `textLength` makes the text fill the width that the layout reserved, whichever font the browser has. */}
            <text
              className="sc-name"
              fontFamily={fonts.family}
              fontSize={fonts.title}
              x={x + titleAt.x}
              y={y + titleAt.y}
              textLength={Math.min(textWidth(title, fonts.title, true), width - titleAt.x - 6)}
              lengthAdjust="spacingAndGlyphs"
            >
              {title}
            </text>
            {isCollapsed && (
              <text className="sc-name" fontFamily={fonts.family} fontSize={fonts.title} x={x + width - 16} y={y + titleAt.y}>
                ⊞
              </text>
            )}
            {lines.map(({ kind, text, transition, x: dx, y: dy, width: length }, index) => {
              const isLast = transition !== undefined && lastTaken.has(keyOf(transition.source, transition));
              return (
                <text
                  key={`${kind}${text}${index}`}
                  className={`sc-note ${kind}${isLast ? ' taken' : ''}`}
                  fontFamily={fonts.family}
                  fontSize={fonts.line}
                  x={x + dx}
                  y={y + dy}
                  textLength={length}
                  lengthAdjust="spacingAndGlyphs"
                >
                  {text}
                </text>
              );
            })}
          </g>
        );
      })}
      {edges.map((edge) => (
        <Edge
          key={edge.id}
          edge={edge}
          isPossible={isPossible(edge)}
          isPointedAt={isOf(edge, chosen) || isOf(edge, hovered)}
          isTaken={isTaken(edge)}
        />
      ))}
      {trail.map(({ id, x, y, width }, index) => {
        const text = String(index + 1);
        const size = 10 + 7 * text.length;
        return (
          <g key={id} className="sc-mark" aria-hidden="true">
            <rect x={x + width - size + 3} y={y - 9} width={size} height={16} rx={8} />
            <text x={x + width - size / 2 + 3} y={y + 3}>
              {text}
            </text>
          </g>
        );
      })}
    </>
  );
});

const Edge = memo(function Edge({
  edge: { points, kind, label, labelBox, firedLines },
  isPossible,
  isPointedAt,
  isTaken,
}: {
  readonly edge: PlacedEdge;
  readonly isPossible: boolean;
  readonly isPointedAt: boolean;
  readonly isTaken: boolean;
}) {
  const end = points.at(-1);
  const before = points.at(-2);
  if (end === undefined || before === undefined) return null;
  const status = isTaken ? ' taken' : isPossible ? ' possible' : '';
  const angle = (Math.atan2(end.y - before.y, end.x - before.x) * 180) / Math.PI;
  return (
    <g className={`sc-edge ${kind}${status}${firedLines ? ' passed' : ''}${isPointedAt ? ' pointed' : ''}`}>
      <path d={roundedPath(points)} />
      <path className="sc-tip" d="M0 0-9-4.2v8.4z" transform={`translate(${end.x} ${end.y}) rotate(${angle})`} />
      {labelBox !== null && (
        <>
          <rect className="sc-label" x={labelBox.x} y={labelBox.y} width={labelBox.width} height={labelBox.height} rx={3} />
          <Label lines={label} box={labelBox} fired={firedLines ?? (isTaken ? [...label.keys()] : [])} />
        </>
      )}
    </g>
  );
});

interface LabelProps {
  readonly lines: readonly string[];
  readonly box: Box;
  readonly fired: readonly number[];
}

function Label({ lines, box, fired }: LabelProps) {
  return lines.map((line, index) => {
    const { x, y } = labelBaselineOf(index);
    return (
      <text
        key={`${line}${index}`}
        className={fired.includes(index) ? 'fired' : undefined}
        fontFamily={fonts.family}
        fontSize={fonts.label}
        x={box.x + x}
        y={box.y + y}
        textLength={textWidth(line, fonts.label)}
        lengthAdjust="spacingAndGlyphs"
      >
        {line}
      </text>
    );
  });
}

const cornerRadius = 7;

/** An SVG path through the points, with rounded corners. */
function roundedPath(points: PlacedEdge['points']): string {
  return points
    .map((point, index) => {
      const before = points[index - 1];
      const after = points[index + 1];
      if (before === undefined) return `M${point.x} ${point.y}`;
      if (after === undefined) return `L${point.x} ${point.y}`;
      const inward = Math.hypot(point.x - before.x, point.y - before.y);
      const outward = Math.hypot(after.x - point.x, after.y - point.y);
      const radius = Math.min(cornerRadius, inward / 2, outward / 2);
      if (radius < 0.5) return `L${point.x} ${point.y}`;
      const from = { x: point.x - ((point.x - before.x) * radius) / inward, y: point.y - ((point.y - before.y) * radius) / inward };
      const to = { x: point.x + ((after.x - point.x) * radius) / outward, y: point.y + ((after.y - point.y) * radius) / outward };
      return `L${from.x} ${from.y}Q${point.x} ${point.y} ${to.x} ${to.y}`;
    })
    .join('');
}
