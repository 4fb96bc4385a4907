import { neighborsOf } from '../../lib/dag';
import type { Box, Shape } from '../graphLayout';

const ROW_GAP = 16;
const LAYER_GAP = 160;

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
 * positions of its predecessors and spread over the whole height, which keeps edges flat.
 */
export function placeInColumns(shape: Shape) {
  const predecessors = neighborsOf(shape.edges, 'upstream');
  const layers = layersOf(shape);
  const heightOf = (layer: Shape['nodes']) =>
    layer.reduce((sum, node) => sum + node.height + ROW_GAP, 0);
  const height = Math.max(0, ...layers.map(heightOf));
  const boxes = new Map<string, Box>();
  let left = 0;
  for (const layer of layers) {
    const sorted = layer
      .map((node) => {
        const tops = (predecessors.get(node.id) ?? []).map((id) => boxes.get(id)?.top ?? 0);
        return { ...node, rank: tops.reduce((sum, top) => sum + top, 0) / (tops.length || 1) };
      })
      .sort((a, b) => a.rank - b.rank);
    const gap = ROW_GAP + (height - heightOf(layer)) / layer.length;
    let top = gap / 2;
    for (const node of sorted) {
      boxes.set(node.id, { left, top, width: node.width, height: node.height });
      top += node.height + gap;
    }
    left += Math.max(...layer.map(({ width }) => width)) + LAYER_GAP;
  }
  return { width: Math.max(0, left - LAYER_GAP), height, boxes };
}
