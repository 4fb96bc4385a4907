export interface Edge {
  from: string;
  to: string;
}

/** Computes a value for each step from those of its predecessors, once for each step. */
export function foldForward<T>(edges: Edge[], compute: (id: string, before: T[]) => T) {
  const predecessors = new Map<string, string[]>();
  for (const { from, to } of edges) predecessors.set(to, [...(predecessors.get(to) ?? []), from]);
  const known = new Map<string, T>();
  return function valueOf(id: string): T {
    if (!known.has(id)) known.set(id, compute(id, predecessors.get(id)?.map(valueOf) ?? []));
    return known.get(id) as T;
  };
}

interface Way {
  id: string;
  ms: number;
  before?: Way;
}

/** The way through a graph that takes longest, as the predecessor of each step on it. */
export function longestWay(edges: Edge[], durations: Map<string, number | undefined>) {
  const longest = (ways: Way[]) => ways.toSorted((a, b) => a.ms - b.ms).at(-1);
  const wayTo = foldForward<Way>(edges, (id, ways) => {
    const before = longest(ways);
    return { id, before, ms: (before?.ms ?? 0) + (durations.get(id) ?? 0) };
  });
  const steps = new Map<string, string>();
  const whole = longest([...durations.keys()].map(wayTo));
  for (let way = whole; whole?.ms && way?.before; way = way.before)
    steps.set(way.id, way.before.id);
  return steps;
}

export type Direction = 'upstream' | 'downstream';

/** The direct predecessors or successors of each node. */
export function neighborsOf(edges: Edge[], direction: Direction) {
  const neighbors = new Map<string, string[]>();
  for (const { from, to } of edges) {
    const [node, neighbor] = direction === 'downstream' ? [from, to] : [to, from];
    if (!neighbors.has(node)) neighbors.set(node, []);
    neighbors.get(node)?.push(neighbor);
  }
  return neighbors;
}

/** A node and all nodes upstream or downstream of it. The graph may have cycles. */
export function reachableFrom(id: string, edges: Edge[], direction: Direction) {
  const neighbors = neighborsOf(edges, direction);
  const reached = new Set([id]);
  for (const node of reached) neighbors.get(node)?.forEach((next) => reached.add(next));
  return reached;
}
