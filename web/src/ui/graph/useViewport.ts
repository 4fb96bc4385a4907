import { useEffect, useState, type PointerEvent } from 'react';
import { flushSync } from 'react-dom';
import { useSize } from '../../lib/hooks';
import type { Layout } from './layout';
import type { Box } from './types';

/** Without zooming, a graph shrinks to fit down to this scale, and scrolls beyond it. */
const READABLE_SCALE = 0.75;
const SCALE_MAX = 2;

/** Scrolls a rectangle, in the coordinates of the layout, to the middle of the view. */
export function centerOn(view: HTMLElement, scale: number, { left, top, width, height }: Box) {
  view.scrollTo(
    (left + width / 2) * scale - view.clientWidth / 2,
    (top + height / 2) * scale - view.clientHeight / 2,
  );
}

/** The zoom of a graph in a scrolling element. Ctrl-wheel zooms, and dragging scrolls. */
export function useViewport(view: HTMLElement | null, layout: Layout, hasFixedHeight: boolean) {
  const [observe, size] = useSize();
  useEffect(() => observe(view), [observe, view]);
  const [chosen, setChosen] = useState<number>();
  const fitWidth = Math.min(1, size.width / (layout.width + 1));
  const fit = Math.max(0.001, Math.min(fitWidth, size.height / (layout.height + 1)));
  const scale = chosen ?? Math.max(READABLE_SCALE, hasFixedHeight ? fit : fitWidth);

  /** Keeps the given point of the view in place; by default its middle. */
  function zoomTo(wanted: number, point?: { x: number; y: number }) {
    if (!view) return;
    const { x, y } = point ?? { x: view.clientWidth / 2, y: view.clientHeight / 2 };
    const next = Math.min(SCALE_MAX, Math.max(Math.min(fit, READABLE_SCALE), wanted));
    const left = ((view.scrollLeft + x) * next) / scale - x;
    const top = ((view.scrollTop + y) * next) / scale - y;
    flushSync(() => setChosen(next));
    view.scrollTo(left, top);
  }

  // React's own wheel listener is passive, so it could not prevent the zoom of the whole page.
  useEffect(() => {
    const zoom = (event: WheelEvent) => {
      if (!view || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      const { x, y } = view.getBoundingClientRect();
      zoomTo(scale * Math.exp(-event.deltaY / 300), { x: event.x - x, y: event.y - y });
    };
    view?.addEventListener('wheel', zoom, { passive: false });
    return () => view?.removeEventListener('wheel', zoom);
  });

  const dragHandlers = {
    onPointerDown({ target, pointerType, pointerId, currentTarget }: PointerEvent) {
      const onBackground = target !== currentTarget && !(target as Element).closest('a, button');
      if (pointerType === 'mouse' && onBackground) currentTarget.setPointerCapture(pointerId);
    },
    onPointerMove({ pointerId, currentTarget, movementX, movementY }: PointerEvent) {
      if (currentTarget.hasPointerCapture(pointerId))
        currentTarget.scrollBy(-movementX, -movementY);
    },
  };
  return {
    scale,
    size,
    dragHandlers,
    overflows: scale > fit * 1.5,
    zoomIn: () => zoomTo(scale * 1.5),
    zoomOut: () => zoomTo(scale / 1.5),
    zoomToFit: () => zoomTo(fit),
  };
}
