import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { useSize } from '../lib/hooks';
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

/** A graph shrinks to fit down to this scale, and scrolls beyond it. */
const SCALE_MIN = 0.75;

function sizeOf({ id, title = id, icon, width, height = 46 }: GraphNode) {
  return {
    width: width ?? Math.min(240, Math.max(88, 24 + title.length * 8.2)) + (icon ? 26 : 0),
    height,
  };
}

/** Beyond so many boxes, Tab passes over the graph; the list beside it has the same links. */
const TAB_STOPS_MAX = 50;

/** Scrolls a graph that is larger than its panel to the box that matters most. */
function showMainBox(graph: HTMLElement | null) {
  const view = graph?.parentElement;
  const box = ['.n-on', '.n-fail', '.n-wait', '.n-run', '.node']
    .map((kind) => graph?.querySelector(kind))
    .find(Boolean)
    ?.getBoundingClientRect();
  if (!view || !box) return;
  const room = view.getBoundingClientRect();
  view.scrollBy(
    box.x - room.x - (room.width - box.width) / 2,
    box.y - room.y - (room.height - box.height) / 2,
  );
}

/** Boxes and lines. The layout is kept for as long as ids, sizes and edges stay the same. */
export function Graph({
  label,
  ...given
}: {
  label: string;
  nodes: GraphNode[];
  edges: GraphEdge[];
}) {
  const byId = new Map(given.nodes.map((node) => [node.id, node]));
  const nodes = [...byId.values()];
  const edges = [...new Map(given.edges.map((edge) => [edgeId(edge), edge])).values()].filter(
    ({ from, to }) => byId.has(from) && byId.has(to),
  );
  const shape = {
    nodes: nodes.map((node) => ({ id: node.id, ...sizeOf(node) })),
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
  const [ref, room] = useSize();
  return (
    <div ref={ref} className="graph-view scroll" role="group" aria-label={label} tabIndex={0}>
      <Loaded query={layout}>
        {({ width, height, corners, lines }) => (
          <div
            // Another width scales the graph, so its main box is looked for again.
            key={Math.round(room.width / 100)}
            ref={room.width ? showMainBox : undefined}
            className="graph"
            style={{
              width,
              height,
              zoom: Math.max(SCALE_MIN, Math.min(1, room.width / (width + 1))),
            }}
          >
            <svg className="e" aria-hidden="true">
              {edges.map((edge) => (
                <path key={edgeId(edge)} className={edge.className} d={lines.get(edgeId(edge))} />
              ))}
            </svg>
            {edges
              .filter((edge) => edge.label && lines.has(edgeId(edge)))
              .map((edge) => (
                <span
                  key={edgeId(edge)}
                  className={`el ${edge.className ?? ''}`}
                  style={{ offsetPath: `path('${lines.get(edgeId(edge))}')` }}
                >
                  {edge.label}
                </span>
              ))}
            {nodes
              .filter(({ id }) => corners.has(id))
              .map((node) => (
                <a
                  key={node.id}
                  className={`node ${node.className ?? ''}`}
                  href={node.href}
                  tabIndex={nodes.length > TAB_STOPS_MAX ? -1 : undefined}
                  title={node.title ?? node.id}
                  style={{ ...corners.get(node.id), ...sizeOf(node) }}
                >
                  {node.icon}
                  <span>
                    <b>{node.title ?? node.id}</b>
                    {node.detail && <small>{node.detail}</small>}
                  </span>
                </a>
              ))}
          </div>
        )}
      </Loaded>
    </div>
  );
}
