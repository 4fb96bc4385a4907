import { useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from 'react';
import { Drawing, type DrawingProps } from './Drawing';
import { Minimap } from './Minimap';
import type { Box, GraphItem } from './types';
import { centerOn, useViewport } from './useViewport';

/** A graph with more boxes draws only those in and around the view. */
const DRAWN_BOXES_MAX = 200;
/** It is drawn again after scrolling this many pixels. */
const TILE = 400;

interface Props extends DrawingProps {
  label: string;
  /** Without them, the graph has no toolbar and no minimap. */
  tools?: ReactNode;
}

const mainBoxOf = (items: GraphItem[]) =>
  items.find(({ className }) => className?.includes('n-on')) ??
  ['fail', 'wait', 'run']
    .map((kind) => items.find((item) => item.kind === kind && !item.isOpen))
    .find(Boolean) ??
  items[0];

export function GraphView({ label, tools, ...graph }: Props) {
  const { layout, items, selected } = graph;
  const [view, setView] = useState<HTMLElement | null>(null);
  const { scale, size, overflows, dragHandlers, ...zoom } = useViewport(view, layout, !!tools);
  const toggled = useRef<string>(undefined);
  const [tile, setTile] = useState({ x: 0, y: 0 });
  const drawsAll = items.length <= DRAWN_BOXES_MAX;
  function trackScroll() {
    if (!view || drawsAll) return;
    const [x, y] = [Math.round(view.scrollLeft / TILE), Math.round(view.scrollTop / TILE)];
    if (x !== tile.x || y !== tile.y) setTile({ x, y });
  }
  const isNear = (start: number, length: number, index: number, extent: number) =>
    (start + length) * scale > (index - 1) * TILE && start * scale < (index + 1) * TILE + extent;
  const inSight = (box?: Box) =>
    drawsAll ||
    (!!box &&
      isNear(box.left, box.width, tile.x, size.width) &&
      isNear(box.top, box.height, tile.y, size.height));

  useLayoutEffect(() => {
    const box = layout.boxes.get(toggled.current ?? selected ?? mainBoxOf(items)?.id ?? '');
    toggled.current = undefined;
    if (!view || !box) return;
    // Of a group that is larger than the view, the corner with its name is shown.
    const width = Math.min(box.width, size.width / scale);
    const height = Math.min(box.height, size.height / scale);
    const [x, y] = [box.left * scale - view.scrollLeft, box.top * scale - view.scrollTop];
    // A box that was just clicked stays under the pointer.
    if (x < 0 || y < 0 || x + width * scale > size.width || y + height * scale > size.height)
      centerOn(view, scale, { ...box, width, height });
    trackScroll();
    // eslint-disable-next-line react-hooks/exhaustive-deps -- Zooming and new statuses keep the position.
  }, [view, layout.width, layout.height, selected, Math.round(size.width / 100)]);

  const keys: Record<string, () => void> = {
    '+': zoom.zoomIn,
    '=': zoom.zoomIn,
    '-': zoom.zoomOut,
    '0': zoom.zoomToFit,
  };
  const onKeyDown = ({ key, ctrlKey, metaKey }: KeyboardEvent) =>
    ctrlKey || metaKey || keys[key]?.();
  return (
    <div className={`graph-frame ${tools ? 'large' : ''}`}>
      {tools && (
        <div className="graph-tools row wrap">
          {tools}
          <span className="joined">
            <button className="btn small" aria-label="Zoom out" onClick={zoom.zoomOut}>
              −
            </button>
            <button className="btn small" onClick={zoom.zoomToFit}>
              Fit
            </button>
            <button className="btn small" aria-label="Zoom in" onClick={zoom.zoomIn}>
              +
            </button>
          </span>
        </div>
      )}
      <div
        ref={setView}
        className="graph-view scroll"
        role="group"
        aria-label={label}
        tabIndex={0}
        onKeyDown={onKeyDown}
        onScroll={trackScroll}
        {...dragHandlers}
      >
        <div
          className="graph-extent"
          style={{ width: layout.width * scale, height: layout.height * scale }}
        >
          <div className="graph" style={{ width: layout.width, height: layout.height, scale }}>
            <Drawing
              {...graph}
              inSight={inSight}
              onToggle={(group) => {
                toggled.current = group.id;
                graph.onToggle(group);
              }}
            />
          </div>
        </div>
      </div>
      {tools && view && overflows && (
        <Minimap view={view} scale={scale} layout={layout} items={items} />
      )}
    </div>
  );
}
