import { useMemo, useState } from 'react';
import { layOut, type Shape } from './layout';
import type { GraphEdge, GraphItem } from './types';

/** About what the navigation, the header and the step panel leave of the window. */
const canvasSize = () =>
  innerWidth > 900
    ? [0.6 * (innerWidth - 240), innerHeight - 300]
    : [innerWidth - 40, 2 * innerHeight];

function fitsBetterVertically(shape: Shape) {
  const [width = 0, height = 0] = canvasSize();
  const scale = (vertical: boolean) => {
    const layout = layOut({ ...shape, vertical });
    return Math.min(1, width / layout.width, height / layout.height);
  };
  return shape.nodes.length <= 100 && scale(true) > 1.15 * scale(false);
}

/**
 * The layout is kept for as long as ids, sizes and edges stay the same. The direction `auto` is
 * decided once, so that expanding a group does not turn the graph.
 */
export function useLayout(items: GraphItem[], edges: GraphEdge[], direction: string) {
  const longest = Math.max(0, ...items.map(({ id, title = id }) => title.length));
  const common = 2 * Math.round(Math.min(260, Math.max(184, 64 + longest * 7.4)) / 2);
  const shape = {
    nodes: items.map(({ id, parent, members, width = common, height = members ? 72 : 52 }) => ({
      id,
      parent,
      width: members ? Math.min(width, 176) : width,
      height,
    })),
    edges: edges.map(({ from, to, label }) => ({ from, to, label })),
  };
  const [prefersVertical] = useState(() => direction === 'auto' && fitsBetterVertically(shape));
  const vertical = direction === 'auto' ? prefersVertical : direction === 'down';
  const key = JSON.stringify({ ...shape, vertical });
  return useMemo(() => layOut(JSON.parse(key) as Shape), [key]);
}
