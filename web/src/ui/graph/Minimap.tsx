import { useEffect, useMemo, useState, type PointerEvent } from 'react';
import type { GraphNode } from '../Graph';
import type { Layout } from '../graphLayout';
import { centerOn } from './useViewport';

interface Props {
  view: HTMLElement;
  scale: number;
  layout: Layout;
  nodes: GraphNode[];
}

/** The whole graph with the visible part marked. Clicking or dragging in it scrolls the graph. */
export function Minimap({ view, scale, layout, nodes }: Props) {
  const [scroll, setScroll] = useState({ x: view.scrollLeft, y: view.scrollTop });
  useEffect(() => {
    const update = () => setScroll({ x: view.scrollLeft, y: view.scrollTop });
    view.addEventListener('scroll', update);
    return () => view.removeEventListener('scroll', update);
  }, [view]);
  const shapes = useMemo(() => {
    const paths = { '': '', 'n-run': '', 'n-wait': '', 'n-fail': '' };
    for (const { id, className = '' } of nodes) {
      const box = layout.boxes.get(id);
      const kind = (/n-(run|wait|fail)/.exec(className)?.[0] ?? '') as keyof typeof paths;
      if (box) paths[kind] += `M${box.left} ${box.top}h${box.width}v${box.height}h${-box.width}z`;
    }
    return Object.entries(paths).map(([kind, d]) => <path key={kind} className={kind} d={d} />);
  }, [layout, nodes]);

  function move({ buttons, currentTarget, clientX, clientY }: PointerEvent) {
    if (!buttons) return;
    const map = currentTarget.getBoundingClientRect();
    const left = ((clientX - map.x) / map.width) * layout.width;
    const top = ((clientY - map.y) / map.height) * layout.height;
    centerOn(view, scale, { left, top, width: 0, height: 0 });
  }
  return (
    <svg
      className="minimap"
      aria-hidden="true"
      viewBox={`0 0 ${layout.width} ${layout.height}`}
      preserveAspectRatio="none"
      onPointerDown={move}
      onPointerMove={move}
    >
      {shapes}
      <rect
        x={scroll.x / scale}
        y={scroll.y / scale}
        width={view.clientWidth / scale}
        height={view.clientHeight / scale}
      />
    </svg>
  );
}
