import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { reachableFrom } from '../lib/dag';
import { useUrlQuery } from '../lib/url';
import { Dialog } from './Dialog';
import { Finder, matchesOf } from './graph/Finder';
import { GraphView } from './graph/GraphView';
import { edgeId, layOut } from './graphLayout';
import { Loaded } from './states';

export interface GraphNode {
  id: string;
  /** The id by default. */
  title?: string;
  detail?: ReactNode;
  icon?: ReactNode;
  href?: string;
  /** `n-run`, `n-wait`, `n-fail`, `n-idle`, or `n-on` for the chosen one. */
  className?: string;
  width?: number;
  height?: number;
}

export interface GraphEdge {
  from: string;
  to: string;
  /** A word or time on the line. */
  label?: string;
  className?: string;
}

/** A graph with more nodes gets search, focus, zoom buttons and a minimap. */
const SMALL_NODES_MAX = 15;

function sizeOf({ id, title = id, icon, width, height = 46 }: GraphNode) {
  return {
    width: width ?? Math.min(240, Math.max(88, 24 + title.length * 8.2)) + (icon ? 26 : 0),
    height,
  };
}

interface Props {
  label: string;
  nodes: GraphNode[];
  edges: GraphEdge[];
}

/** The ids that remain if the graph is narrowed to one side of a node, or to `both`. */
function focusOn(id: string, edges: GraphEdge[], only: string) {
  const sides = (['upstream', 'downstream'] as const).filter((side) =>
    [side, 'both'].includes(only),
  );
  return new Set([id, ...sides.flatMap((side) => [...reachableFrom(id, edges, side)])]);
}

/** The layout is kept for as long as ids, sizes and edges stay the same. */
export function Graph({ label, ...given }: Props) {
  // `q` is the filter of the list of steps beside the graph.
  const { node, find, q, only } = useUrlQuery();
  const [isFullScreen, setFullScreen] = useState(false);
  const byId = new Map(given.nodes.map((each) => [each.id, each]));
  const all = [...byId.values()];
  const isLarge = all.length > SMALL_NODES_MAX;
  const selected = isLarge
    ? (byId.get(node ?? '') ?? matchesOf(all, find ?? q ?? '')[0])
    : undefined;
  const shown = selected && only ? focusOn(selected.id, given.edges, only) : byId;
  const nodes = all.filter(({ id }) => shown.has(id));
  const edges = [...new Map(given.edges.map((edge) => [edgeId(edge), edge])).values()].filter(
    ({ from, to }) => [from, to].every((id) => byId.has(id) && shown.has(id)),
  );
  const shape = {
    nodes: nodes.map((each) => ({ id: each.id, ...sizeOf(each) })),
    edges: edges.map(({ from, to }) => ({ from, to })),
    gap: edges.some((edge) => edge.label) ? 56 : undefined,
  };
  const layout = useQuery({
    queryKey: ['layout', JSON.stringify(shape)],
    queryFn: () => layOut(shape),
    staleTime: 'static',
    gcTime: 600_000,
    placeholderData: keepPreviousData,
  });
  return (
    <Loaded query={layout}>
      {(data) => {
        const view = (inDialog: boolean) => (
          <GraphView
            label={label}
            layout={data}
            nodes={nodes}
            edges={edges}
            selected={selected?.id}
            finder={isLarge && <Finder nodes={all} selected={selected} />}
            screenButton={
              <button className="btn small" onClick={() => setFullScreen(!inDialog)}>
                {inDialog ? 'Exit full screen' : 'Full screen'}
              </button>
            }
          />
        );
        return (
          <>
            {view(false)}
            {isFullScreen && (
              <Dialog label={label} className="graph-dialog" onClose={() => setFullScreen(false)}>
                {view(true)}
              </Dialog>
            )}
          </>
        );
      }}
    </Loaded>
  );
}
