import { useEffect, useMemo, useState, type PointerEvent } from 'react';
import type { Layout } from './layout';
import type { GraphItem } from './types';
import { centerOn } from './useViewport';

interface Props {
  view: HTMLElement;
  scale: number;
  layout: Layout;
  items: GraphItem[];
}

/** The whole graph with the visible part marked. Clicking or dragging in it scrolls the graph. */
export function Minimap({ view, scale, layout, items }: Props) {
  const [scroll, setScroll] = useState({ x: view.scrollLeft, y: view.scrollTop });
  useEffect(() => {
    const update = () => setScroll({ x: view.scrollLeft, y: view.scrollTop });
    view.addEventListener('scroll', update);
    return () => view.removeEventListener('scroll', update);
  }, [view]);
  const shapes = useMemo(() => {
    const paths: Record<string, string> = {};
    for (const { id, kind = 'idle', isOpen } of items) {
      const box = layout.boxes.get(id);
      if (box && !isOpen)
        paths[kind] =
          `${paths[kind] ?? ''}M${box.left} ${box.top}h${box.width}v${box.height}h${-box.width}z`;
    }
    return Object.entries(paths).map(([kind, d]) => (
      <path key={kind} className={`n-${kind}`} d={d} />
    ));
  }, [layout, items]);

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
