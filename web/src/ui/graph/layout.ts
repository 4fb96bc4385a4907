// Each open group is laid out by itself, and then is one box of the level around it.
import { arrange, assignLayers, type Slot } from './layers';
import { edgeId, type Box, type GraphEdge, type Point } from './types';

export interface Shape {
  /** A node that is the `parent` of others gets its size from them. */
  nodes: { id: string; parent?: string; width: number; height: number }[];
  edges: GraphEdge[];
  /** From top to bottom instead of from left to right. */
  vertical?: boolean;
}

export interface Layout {
  width: number;
  height: number;
  vertical?: boolean;
  boxes: Map<string, Box>;
  /** By `edgeId`, the points that an edge passes. */
  routes: Map<string, Point[]>;
  /** By `labelId`. */
  labels: Map<string, Box>;
}

export const labelId = ({ to, label }: GraphEdge) => `${to}\n${label}`;

const GROUP_PADDING = 14;
const GROUP_HEADER = 26;
const GROUP_ROW_GAP = 11;
const ROW_GAP = 18;
/** Beyond this number of passed columns in a level, long edges run behind the boxes. */
const PASSES_MAX = 20_000;

const emptyLayout = (width = 0, height = 0): Layout => ({
  width,
  height,
  boxes: new Map(),
  routes: new Map(),
  labels: new Map(),
});

const mapValues = <A, B>(map: Map<string, A>, change: (value: A) => B) =>
  new Map([...map].map(([key, value]) => [key, change(value)]));

function labelSize(text: string, vertical?: boolean) {
  const length = 20 + 2 * Math.ceil(text.length * 3.1);
  const [width, height] = [Math.min(length, 184), length > 184 ? 34 : 20];
  return vertical ? { width: height, height: width } : { width, height };
}

/** An edge in one level, with the children that contain its ends. An end outside has none. */
interface Span {
  edge: GraphEdge;
  from?: string;
  to?: string;
}

/** The column of each child. A layer with labels on its incoming edges has a column for them. */
function assignColumns(ids: string[], spans: Span[], vertical?: boolean) {
  const inner = spans.flatMap(({ from, to, edge }) => (from && to ? { ...edge, from, to } : []));
  const layers = assignLayers(ids, inner);
  const linked = new Set(spans.flatMap(({ from, to }) => [from, to]));
  const loose = ids.filter((id) => !linked.has(id));
  const perLayer = Math.ceil(Math.sqrt(loose.length * (vertical ? 0.5 : 3)));
  loose.forEach((id, i) => layers.set(id, Math.floor(i / perLayer)));
  const labeled = [...new Set(inner.filter(({ label }) => label).map(({ to }) => layers.get(to)))];
  return mapValues(layers, (layer) => layer + labeled.filter((each = 0) => each <= layer).length);
}

/** The slots that an edge passes, each with the height at which it does. */
type Chain = { slot: Slot; column: number; y: number }[];

function buildColumns(children: Map<string, Layout>, spans: Span[], vertical?: boolean) {
  const columnOf = assignColumns([...children.keys()], spans, vertical);
  const columns = Array.from({ length: Math.max(0, ...columnOf.values()) + 1 }, (): Slot[] => []);
  const slots = new Map<string, Slot>();
  const slotAt = (column: number, key: string, { width = 0, height = 0 } = {}) => {
    const slot = slots.get(key) ?? { left: 0, top: 0, width, height, before: [], after: [] };
    if (!slots.has(key)) columns[column]?.push(slot);
    slots.set(key, slot);
    return { slot, column, y: slot.height / 2 };
  };
  for (const [id, child] of children) slotAt(columnOf.get(id) ?? 0, id, child);
  const degrees = new Map<string, number>();
  for (const { edge } of spans)
    for (const end of [`from ${edge.from}`, `to ${edge.to}`])
      degrees.set(end, (degrees.get(end) ?? 0) + 1);

  let passes = 0;
  const chains = spans.map(({ edge, from = '', to = '' }): Chain => {
    const [first, last] = [columnOf.get(from) ?? -1, columnOf.get(to) ?? columns.length];
    const port = (id: string, column: number, at: number) => {
      const stop = slotAt(column, id);
      return { ...stop, y: children.get(id)?.routes.get(edgeId(edge))?.at(at)?.y ?? stop.y };
    };
    // Edges share a lane only if they share an end, so that no lane suggests a false dependency.
    const fansIn = (degrees.get(`to ${edge.to}`) ?? 0) >= (degrees.get(`from ${edge.from}`) ?? 0);
    const lane = !from || (to && fansIn) ? `to ${labelId(edge)}` : `from ${edge.from}`;
    const label = from && to && first < last && edge.label;
    const chain = from ? [port(from, first, -1)] : [];
    for (let column = first + 1; column < last - (label ? 1 : 0) && passes++ < PASSES_MAX; column++)
      chain.push(slotAt(column, `\n${column} ${lane}`));
    if (label) chain.push(slotAt(last - 1, labelId(edge), labelSize(label, vertical)));
    if (to) chain.push(port(to, last, 0));
    chain.forEach((b, i) => {
      const a = chain[i - 1];
      if (!a || first >= last) return;
      a.slot.after.push({ slot: b.slot, offset: b.y - a.y });
      b.slot.before.push({ slot: a.slot, offset: a.y - b.y });
    });
    return chain;
  });
  return { columns, slots, chains, boxColumns: new Set(columnOf.values()) };
}

/** Sets `left`, and returns the extent of each column. Steep edges get a wider gap. */
function spread(columns: Slot[][], boxColumns: Set<number>, start: number, vertical?: boolean) {
  let right = start;
  return columns.map((column, i) => {
    const rise = column
      .flatMap(({ top, before }) => before.map(({ slot, offset }) => slot.top + offset - top))
      .reduce((most, each) => Math.max(most, Math.abs(each)), 0);
    const least = boxColumns.has(i) && boxColumns.has(i - 1) ? (vertical ? 28 : 36) : 20;
    const left = right + (i && Math.round(least + Math.min(160, rise / (vertical ? 12 : 7))));
    right = left + Math.max(0, ...column.map(({ width }) => width));
    for (const slot of column) {
      const spare = right - left - slot.width;
      // A box beside a group lines up with the group's boxes, which are below its header.
      const header = vertical && spare >= GROUP_HEADER + 2 * GROUP_PADDING ? GROUP_HEADER : 0;
      slot.left = left + Math.round((spare + header) / 2);
    }
    return { left, right };
  });
}

function placeLevel(children: Map<string, Layout>, spans: Span[], shape: Shape, isGroup: boolean) {
  const { vertical } = shape;
  const { columns, slots, chains, boxColumns } = buildColumns(children, spans, vertical);
  const [padding, header] = isGroup ? [GROUP_PADDING, GROUP_HEADER] : [0, 0];
  arrange(columns, boxColumns, isGroup ? GROUP_ROW_GAP : ROW_GAP);
  const all = columns.flat();
  const shift = padding + (vertical ? 0 : header) - Math.min(...all.map(({ top }) => top));
  for (const slot of all) slot.top = Math.round(slot.top + shift);
  const extents = spread(columns, boxColumns, padding + (vertical ? header : 0), vertical);
  const bottom = Math.max(0, ...all.map(({ top, height }) => top + height));
  const level = emptyLayout((extents.at(-1)?.right ?? 0) + padding, bottom + padding);

  for (const [key, { left, top, width, height }] of slots) {
    const child = children.get(key);
    if (width) level[child ? 'boxes' : 'labels'].set(key, { left, top, width, height });
    for (const part of ['boxes', 'labels'] as const)
      for (const [id, box] of child?.[part] ?? [])
        level[part].set(id, { ...box, left: left + box.left, top: top + box.top });
  }
  spans.forEach(({ edge, from, to }, i) => {
    const chain = chains[i] ?? [];
    const inside = (id: string, { left, top }: Slot) =>
      children
        .get(id)
        ?.routes.get(edgeId(edge))
        ?.map(({ x, y }) => ({ x: left + x, y: top + y }));
    const route = chain.flatMap(({ slot, column, y }, at) => {
      const point = (x = 0) => ({ x, y: slot.top + y });
      const [entry, exit] = [point(extents[column]?.left), point(extents[column]?.right)];
      if (from && at === 0)
        return [...(inside(from, slot) ?? [point(slot.left + slot.width)]), exit];
      if (!to || at < chain.length - 1) return [entry, exit];
      const start = chain[0]?.column ?? 0;
      // An edge that closes a cycle returns below all boxes.
      const detour = from && start >= column ? [extents[start]?.right ?? 0, entry.x] : [];
      if (detour.length) level.height = bottom + ROW_GAP + padding;
      return [
        ...detour.map((x) => ({ x, y: bottom + ROW_GAP })),
        entry,
        ...(inside(to, slot) ?? [point(slot.left)]),
      ];
    });
    level.routes.set(edgeId(edge), route);
  });
  return level;
}

function layOutLevel(shape: Shape, edges: GraphEdge[], group?: string): Layout {
  const parents = new Map(shape.nodes.map(({ id, parent }) => [id, parent]));
  const groups = new Set(parents.values());
  const childWith = (id?: string): string | undefined =>
    !id || parents.get(id) === group ? id : childWith(parents.get(id));
  const spans = edges.map((edge) => ({ edge, from: childWith(edge.from), to: childWith(edge.to) }));
  const children = new Map<string, Layout>();
  for (const { id, parent, width, height } of shape.nodes) {
    if (parent !== group) continue;
    if (groups.has(id)) {
      const own = spans.filter(({ from, to }) => from === id || to === id).map(({ edge }) => edge);
      children.set(id, layOutLevel(shape, own, id));
    } else
      children.set(id, shape.vertical ? emptyLayout(height, width) : emptyLayout(width, height));
  }
  const between = spans.filter(({ from, to }) => from !== to || !groups.has(from));
  const level = placeLevel(children, between, shape, !!group);
  for (const [id, child] of children) {
    const { left = 0, top = 0 } = level.boxes.get(id) ?? {};
    const move = ({ x, y }: Point) => ({ x: left + x, y: top + y });
    for (const [key, route] of child.routes)
      if (!level.routes.has(key)) level.routes.set(key, route.map(move));
  }
  return level;
}

/** A group does not see the edges around it, so its nodes start in the order of the ungrouped graph. */
function presorted(shape: Shape): Shape {
  const groups = new Set(shape.nodes.map(({ parent }) => parent));
  if (groups.size < 2) return shape;
  const leaves = shape.nodes.filter(({ id }) => !groups.has(id));
  const { boxes } = layOutLevel(
    { ...shape, nodes: leaves.map((node) => ({ ...node, parent: undefined })) },
    shape.edges,
  );
  const tops = new Map(
    leaves.flatMap(({ id, parent = id }) => [id, parent].map((key) => [key, boxes.get(id)?.top])),
  );
  return {
    ...shape,
    nodes: shape.nodes.toSorted((a, b) => (tops.get(a.id) ?? 0) - (tops.get(b.id) ?? 0)),
  };
}

export function layOut(shape: Shape): Layout {
  const layout = layOutLevel(presorted(shape), shape.edges);
  if (!shape.vertical) return layout;
  const turn = (box: Box) => ({
    left: box.top,
    top: box.left,
    width: box.height,
    height: box.width,
  });
  return {
    vertical: true,
    width: layout.height,
    height: layout.width,
    boxes: mapValues(layout.boxes, turn),
    labels: mapValues(layout.labels, turn),
    routes: mapValues(layout.routes, (route) => route.map(({ x, y }) => ({ x: y, y: x }))),
  };
}
