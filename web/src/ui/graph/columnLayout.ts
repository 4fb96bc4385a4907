import { neighborsOf } from '../../lib/dag';
import type { Box, Shape } from '../graphLayout';

const ROW_GAP = 16;
const LAYER_GAP = 120;

/** Groups nodes by their longest distance from a root. Nodes in or after a cycle come last. */
function layersOf({ nodes, edges }: Shape) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const successors = neighborsOf(edges, 'downstream');
  const pending = new Map<string, number>();
  for (const { to } of edges) pending.set(to, (pending.get(to) ?? 0) + 1);
  const layers = [];
  let layer = nodes.filter(({ id }) => !pending.has(id));
  while (layer.length) {
    layers.push(layer);
    layer = layer
      .flatMap(({ id }) => successors.get(id) ?? [])
      .flatMap((id) => {
        pending.set(id, (pending.get(id) ?? 0) - 1);
        return pending.get(id) ? [] : (byId.get(id) ?? []);
      });
  }
  return [...layers, nodes.filter(({ id }) => pending.get(id))].filter((each) => each.length);
}

/**
 * Places a large graph in one pass, which does not minimize crossings. Each layer is sorted by the
 * positions of its predecessors, and wraps into several columns if it is very tall.
 */
export function placeInColumns(shape: Shape) {
  const predecessors = neighborsOf(shape.edges, 'upstream');
  const rowsMax = Math.ceil(2 * Math.sqrt(shape.nodes.length));
  const ranks = new Map<string, number>();
  const columns = layersOf(shape).flatMap((layer) => {
    const sorted = layer
      .map((node) => {
        const before = (predecessors.get(node.id) ?? []).map((id) => ranks.get(id) ?? 0);
        return { node, rank: before.reduce((sum, rank) => sum + rank, 0) / (before.length || 1) };
      })
      .sort((a, b) => a.rank - b.rank)
      .map(({ node }) => node);
    sorted.forEach(({ id }, i) => ranks.set(id, (i + 0.5) / sorted.length));
    const parts = Math.ceil(sorted.length / rowsMax);
    // Neighbors stay side by side, so the edges of one step end at the same height.
    return Array.from({ length: parts }, (_, part) => ({
      nodes: sorted.filter((_, i) => i % parts === part),
      gap: part === parts - 1 ? LAYER_GAP : ROW_GAP,
    }));
  });

  const heights = columns.map(({ nodes }) =>
    nodes.reduce((sum, node) => sum + node.height + ROW_GAP, -ROW_GAP),
  );
  const height = Math.max(0, ...heights);
  const boxes = new Map<string, Box>();
  let left = 0;
  columns.forEach(({ nodes, gap }, i) => {
    let top = (height - (heights[i] ?? 0)) / 2;
    for (const node of nodes) {
      boxes.set(node.id, { left, top, width: node.width, height: node.height });
      top += node.height + ROW_GAP;
    }
    left += Math.max(...nodes.map(({ width }) => width)) + gap;
  });
  return { width: Math.max(0, left - LAYER_GAP), height, boxes };
}
