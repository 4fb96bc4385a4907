import { memo } from 'react';
import { labelId, type Layout } from './layout';
import { edgeId, type GraphEdge, type Point } from './types';

const ARROW = 7;

/** The SVG paths of an edge and its arrowhead. */
function draw(route: Point[], vertical?: boolean) {
  const at = (x: number, y: number) => (vertical ? `${y} ${x}` : `${x} ${y}`);
  const points = vertical ? route.map(({ x, y }) => ({ x: y, y: x })) : route;
  const { x: tip = 0, y: level = 0 } = points.at(-1) ?? {};
  const base = tip - ARROW;
  let turn = 24;
  const parts = points.map(({ x, y }, i) => {
    const last = points[i - 1];
    const end = x === tip && y === level ? base : x;
    if (!last) return `M${at(x, y)}`;
    if (last.y === y) return `L${at(end, y)}`;
    // The edge that closes a cycle turns around twice.
    const bend = last.x === x ? x - (turn = -turn) : (last.x + end) / 2;
    return `C${at(bend, last.y)} ${at(bend, y)} ${at(end, y)}`;
  });
  return {
    line: parts.join(''),
    head: `M${at(tip, level)}L${at(base, level - 4)}L${at(base, level + 4)}z`,
  };
}

interface Props {
  layout: Layout;
  edges: GraphEdge[];
  selected?: string;
}

/** All edges of one style are one element. */
export const Edges = memo(function Edges({ layout, edges, selected }: Props) {
  const styles = new Map<string, { line: string; head: string }>();
  for (const edge of edges) {
    const style = `${[edge.from, edge.to].includes(selected ?? '') ? 'traced' : ''} ${edge.className ?? ''}`;
    const { line, head } = draw(layout.routes.get(edgeId(edge)) ?? [], layout.vertical);
    const before = styles.get(style) ?? { line: '', head: '' };
    styles.set(style, { line: before.line + line, head: before.head + head });
  }
  const labeled = new Map(edges.filter(({ label }) => label).map((edge) => [labelId(edge), edge]));
  return (
    <>
      <svg className="edges" aria-hidden="true">
        {[...styles.keys()].sort().map((style) => (
          <g key={style} className={style}>
            <path d={styles.get(style)?.line} />
            <path className="head" d={styles.get(style)?.head} />
          </g>
        ))}
      </svg>
      {[...layout.labels].map(([id, box]) => {
        const { label, className = '' } = labeled.get(id) ?? {};
        return (
          <span key={id} className={`el ${className}`} style={box} title={label}>
            <span>{label}</span>
          </span>
        );
      })}
    </>
  );
});
