import { memo, type MouseEvent } from 'react';
import { setQuery } from '../../lib/url';
import type { GraphEdge, GraphNode } from '../Graph';
import { edgeId, type Layout } from '../graphLayout';

/** With more boxes than this, Tab skips the graph; its search reaches every box. */
const TAB_STOPS_MAX = 50;

interface Props {
  layout: Layout;
  nodes: GraphNode[];
  edges: GraphEdge[];
  selected?: string;
  /** The first click on a box selects it, and only the second one opens it. */
  selectable: boolean;
}

/** Boxes and lines. They are not rendered again for zooming and scrolling. */
export const Drawing = memo(function Drawing({
  layout: { boxes, lines },
  nodes,
  edges,
  selected,
  selectable,
}: Props) {
  const select = (event: MouseEvent, id: string) => {
    if (!selectable || id === selected || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    setQuery({ node: id }, { replace: true });
  };
  const lineOf = (edge: GraphEdge) => lines.get(edgeId(edge));
  const touching = edges.filter(({ from, to }) => from === selected || to === selected);
  return (
    <>
      <svg className="e" aria-hidden="true">
        {edges.map((edge) => (
          <path key={edgeId(edge)} className={edge.className} d={lineOf(edge)} />
        ))}
      </svg>
      {edges
        .filter((edge) => edge.label && lineOf(edge))
        .map((edge) => (
          <span
            key={edgeId(edge)}
            className={`el ${edge.className ?? ''}`}
            style={{ offsetPath: `path('${lineOf(edge)}')` }}
          >
            {edge.label}
          </span>
        ))}
      {nodes
        .filter(({ id }) => boxes.has(id))
        .map(({ id, title = id, className = '', href, icon, detail }) => (
          <a
            key={id}
            className={`node ${className}`}
            href={href}
            tabIndex={nodes.length > TAB_STOPS_MAX ? -1 : undefined}
            title={title}
            aria-current={id === selected || undefined}
            style={boxes.get(id)}
            onClick={(event) => select(event, id)}
          >
            {icon}
            <span>
              <b>{title}</b>
              {detail && <small>{detail}</small>}
            </span>
          </a>
        ))}
      <svg className="e selected" aria-hidden="true">
        <path d={touching.map(lineOf).join('')} />
      </svg>
    </>
  );
});
