import { useLayoutEffect, useState, type KeyboardEvent, type ReactNode } from 'react';
import type { GraphEdge, GraphNode } from '../Graph';
import type { Layout } from '../graphLayout';
import { Drawing } from './Drawing';
import { hasClass } from './Finder';
import { Minimap } from './Minimap';
import { centerOn, useViewport } from './useViewport';

interface Props {
  label: string;
  layout: Layout;
  nodes: GraphNode[];
  edges: GraphEdge[];
  selected?: string;
  /** Without it, the graph has no toolbar and no minimap. */
  finder?: ReactNode;
  screenButton: ReactNode;
}

const mainNodeOf = (nodes: GraphNode[]) =>
  ['n-on', 'n-fail', 'n-wait', 'n-run']
    .map((name) => nodes.find((node) => hasClass(node, name)))
    .find(Boolean) ?? nodes[0];

export function GraphView({ label, finder, screenButton, ...graph }: Props) {
  const { layout, nodes, selected } = graph;
  const [view, setView] = useState<HTMLElement | null>(null);
  const { scale, size, overflows, dragHandlers, ...zoom } = useViewport(view, layout);

  useLayoutEffect(() => {
    const box = layout.boxes.get(selected ?? mainNodeOf(nodes)?.id ?? '');
    if (!view || !box) return;
    const [x, y] = [box.left * scale - view.scrollLeft, box.top * scale - view.scrollTop];
    const [right, bottom] = [x + box.width * scale, y + box.height * scale];
    // A box that was just clicked stays under the pointer for the second click.
    if (x < 0 || y < 0 || right > size.width || bottom > size.height) centerOn(view, scale, box);
    // eslint-disable-next-line react-hooks/exhaustive-deps -- Zooming and new statuses keep the position.
  }, [view, layout, selected, Math.round(size.width / 100)]);

  const keys: Record<string, () => void> = {
    '+': zoom.zoomIn,
    '=': zoom.zoomIn,
    '-': zoom.zoomOut,
    '0': zoom.zoomToFit,
  };
  const onKeyDown = ({ key, ctrlKey, metaKey }: KeyboardEvent) =>
    ctrlKey || metaKey || keys[key]?.();
  return (
    <div className={`graph-frame ${finder ? 'large' : ''}`}>
      {finder && (
        <div className="graph-tools row wrap">
          {finder}
          <span className="grow" />
          <button className="btn small" aria-label="Zoom out" onClick={zoom.zoomOut}>
            −
          </button>
          <button className="btn small" aria-label="Zoom in" onClick={zoom.zoomIn}>
            +
          </button>
          <button className="btn small" onClick={zoom.zoomToFit}>
            Fit
          </button>
          {screenButton}
        </div>
      )}
      <div
        ref={setView}
        className="graph-view scroll"
        role="group"
        aria-label={label}
        tabIndex={0}
        onKeyDown={onKeyDown}
        {...dragHandlers}
      >
        <div
          className="graph-extent"
          style={{ width: layout.width * scale, height: layout.height * scale }}
        >
          <div className="graph" style={{ width: layout.width, height: layout.height, scale }}>
            <Drawing {...graph} selectable={!!finder} />
          </div>
        </div>
      </div>
      {finder && view && overflows && (
        <Minimap view={view} scale={scale} layout={layout} nodes={nodes} />
      )}
    </div>
  );
}
