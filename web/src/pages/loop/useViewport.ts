import { useEffect, useLayoutEffect, useRef, useState } from 'react';
import { currentQuery, setQuery, useUrlQuery, type UrlQuery } from '../../lib/url';
import { centredOn, confined, WHOLE, zoomMax, type Frame, type View } from './geometry';

const SETTLE_MS = 300;

/** The part of the mosaic that is shown, and the index of the marked cell or -1. */
export interface Viewport {
  view: View;
  mark: number;
}

export const closeUp = (frame: Frame, mark: number): Viewport => ({
  view: centredOn(frame, mark, zoomMax(frame) / 2),
  mark,
});

const sourceOf = ({ zoom, at }: UrlQuery) => `${zoom} ${at}`;

/** The viewport of the URL. A gesture goes there once it has settled, so Back undoes it whole. */
export function useViewport(frame: Frame, total: number) {
  const { zoom, at } = useUrlQuery();
  const source = sourceOf({ zoom, at });
  const [moving, setMoving] = useState<Viewport & { source: string }>();
  // A new URL ends a gesture, unless the gesture began after it: the router tells of it late.
  const [seen, setSeen] = useState(source);
  if (seen !== source) {
    setSeen(source);
    if (moving?.source !== source) setMoving(undefined);
  }
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);

  const mark = /^\d+$/.test(at ?? '') && Number(at) <= total ? Number(at) - 1 : -1;
  const [factor = 1, x = 0, y = 0] = (zoom ?? '').split(',').map((text) => Number(text) || 0);
  const settled =
    !zoom && mark >= 0 ? closeUp(frame, mark) : { view: { zoom: factor, x, y }, mark };
  const current = moving ?? settled;
  const shown = { view: confined(frame, current.view), mark: current.mark };
  const latest = useRef(shown);
  useLayoutEffect(() => {
    latest.current = shown;
  });

  const change = (changes: Partial<Viewport>) => {
    const next = { ...latest.current, ...changes, source: sourceOf(currentQuery()) };
    const view = confined(frame, next.view);
    const numbers = [view.zoom, view.x, view.y].map((value) => Number(value.toFixed(3)));
    const plain = view.zoom === WHOLE.zoom && next.mark < 0;
    const { pathname } = location;
    latest.current = { view, mark: next.mark };
    setMoving(next);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      if (location.pathname === pathname)
        setQuery({ zoom: plain ? '' : numbers.join(), at: next.mark + 1 || '' });
    }, SETTLE_MS);
  };
  // Input goes on from `now()`, which includes the changes that are not rendered yet.
  return { ...shown, now: () => latest.current, change };
}
