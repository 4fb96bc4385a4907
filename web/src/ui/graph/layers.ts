// The phases of a layered layout from left to right: layers, order in a layer, vertical position.
import { neighborsOf, type Edge } from '../../lib/dag';

/** The space that a box, a label or a passing edge takes in a column. */
export interface Slot {
  left: number;
  top: number;
  width: number;
  height: number;
  before: Link[];
  after: Link[];
}

interface Link {
  slot: Slot;
  /** The edge is level if the owner of the link is this far below `slot`. */
  offset: number;
}

const SWEEPS = 4;

/** The layer of each node. Only an edge that closes a cycle does not lead to a later layer. */
export function assignLayers(ids: string[], edges: Edge[]) {
  const successors = neighborsOf(edges, 'downstream');
  const targets = new Set(edges.map(({ to }) => to));
  const roots = ids.filter((id) => !targets.has(id));
  const layers = new Map<string, number>();
  const finished: string[] = [];
  const visit = (id: string) => {
    if (layers.has(id)) return;
    layers.set(id, 0);
    successors.get(id)?.forEach(visit);
    finished.push(id);
  };
  [...roots, ...ids].forEach(visit);
  const layerOf = (id: string) => layers.get(id) ?? 0;
  const placed = new Set<string>();
  for (const id of finished.reverse()) {
    placed.add(id);
    for (const next of successors.get(id) ?? [])
      if (!placed.has(next)) layers.set(next, Math.max(layerOf(next), layerOf(id) + 1));
  }
  for (const id of roots) {
    const next = successors.get(id);
    if (next) layers.set(id, Math.min(...next.map(layerOf)) - 1);
  }
  return layers;
}

const levelWith = (links: Link[], otherwise: number) =>
  links.length
    ? links.reduce((sum, { slot, offset }) => sum + slot.top + offset, 0) / links.length
    : otherwise;

/** Moves the slots as near to their ideal tops as their order allows (isotonic regression). */
function pack(column: Slot[], ideal: (slot: Slot) => number, gap: number) {
  const blocks: { sum: number; count: number }[] = [];
  let stacked = 0;
  for (const slot of column) {
    const block = { sum: ideal(slot) - stacked, count: 1 };
    slot.top = stacked;
    stacked += slot.height + gap;
    for (let last; (last = blocks.at(-1)) && last.sum / last.count > block.sum / block.count;) {
      block.sum += last.sum;
      block.count += last.count;
      blocks.pop();
    }
    blocks.push(block);
  }
  let start = 0;
  for (const { sum, count } of blocks)
    for (const slot of column.slice(start, (start += count))) slot.top += sum / count;
}

/** Sorts each column by the positions of its neighbors, which removes most crossings, and sets `top`. */
export function arrange(columns: Slot[][], boxColumns: Set<number>, gap: number) {
  const sweep = (side: 'before' | 'after') => {
    for (const column of side === 'before' ? columns : columns.toReversed()) {
      for (const slot of column) slot.top = levelWith(slot[side], slot.top);
      column.sort((a, b) => Math.round(a.top + a.height / 2 - b.top - b.height / 2));
      pack(column, (slot) => slot.top, gap);
    }
  };
  for (const column of columns) pack(column, (slot) => -slot.height / 2, gap);
  for (let i = 0; i < SWEEPS; i++) {
    sweep('before');
    sweep('after');
  }
  sweep('before');
  // Labels are level with their targets.
  for (const column of columns.filter((_, i) => !boxColumns.has(i)))
    pack(column, (slot) => levelWith(slot.after, slot.top), gap / 2);
}
