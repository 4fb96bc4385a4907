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
