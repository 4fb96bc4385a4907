import {
  useEffect,
  useEffectEvent,
  useRef,
  useState,
  type KeyboardEvent,
  type PointerEvent,
} from 'react';
import {
  cellSize,
  centredOn,
  clamp,
  indexAt,
  pointOf,
  WHOLE,
  zoomed,
  type Frame,
  type View,
} from './geometry';
import { closeUp, type useViewport } from './useViewport';

const DRAG_FROM_PX = 4;
/** A click on a smaller cell zooms to it, because nobody can aim at it. */
const OPEN_FROM_PX = 6;
const ARROWS: Record<string, [number, number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

const pointIn = ({ offsetX, offsetY }: MouseEvent): [number, number] => [offsetX, offsetY];

/** Pointer, wheel and keys of the mosaic. `area` is for the element around the canvas. */
export function useGestures(
  frame: Frame,
  total: number,
  { now, change }: ReturnType<typeof useViewport>,
  open: (index: number) => void,
) {
  const area = useRef<HTMLDivElement>(null);
  const drag = useRef<{ from: [number, number]; view: View; moved?: boolean }>(undefined);
  const [hover, setHover] = useState(-1);
  const zoom = (factor: number) => {
    const { view, mark } = now();
    change({ view: zoomed(frame, view, factor, pointOf(frame, view, mark)) });
  };
  const fit = () => change({ view: WHOLE, mark: -1 });

  const onWheel = useEffectEvent((event: WheelEvent) => {
    const { view } = now();
    const next = zoomed(
      frame,
      view,
      Math.exp(-event.deltaY * (event.ctrlKey ? 0.01 : 0.0022)),
      pointIn(event),
    );
    // Where there is nothing to zoom out of, the wheel scrolls the page.
    if (next.zoom === 1 && view.zoom === 1) return;
    event.preventDefault();
    change({ view: next });
  });
  useEffect(() => {
    const element = area.current;
    element?.addEventListener('wheel', onWheel, { passive: false });
    return () => element?.removeEventListener('wheel', onWheel);
    // eslint-disable-next-line react-hooks/exhaustive-deps -- An effect event is no dependency.
  }, []);

  function step([dx, dy]: [number, number], cells: number) {
    const { view, mark } = now();
    const wanted = mark < 0 ? indexAt(frame, view, [0, 0]) : mark + cells * (dx * frame.rows + dy);
    const next = clamp(wanted, 0, total - 1);
    setHover(-1);
    change({
      mark: next,
      view: pointOf(frame, view, next) ? view : centredOn(frame, next, view.zoom),
    });
  }

  const handlers = {
    onKeyDown(event: KeyboardEvent) {
      const arrow = ARROWS[event.key];
      const { mark } = now();
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      if (arrow) step(arrow, event.shiftKey ? 10 : 1);
      else if (event.key === '+' || event.key === '=') zoom(2);
      else if (event.key === '-') zoom(0.5);
      else if (event.key === '0') fit();
      else if (event.key === 'Enter' && mark >= 0) open(mark);
      else return;
      event.preventDefault();
    },
    onPointerDown(event: PointerEvent) {
      if (event.button) return;
      drag.current = { from: pointIn(event.nativeEvent), view: now().view };
      event.currentTarget.setPointerCapture(event.pointerId);
    },
    onPointerMove({ nativeEvent }: PointerEvent) {
      const point = pointIn(nativeEvent);
      const held = drag.current;
      const { view } = now();
      if (!held) return setHover(indexAt(frame, view, point));
      const [w, h] = cellSize(frame, view.zoom);
      const [dx, dy] = [point[0] - held.from[0], point[1] - held.from[1]];
      held.moved ||= Math.hypot(dx, dy) >= DRAG_FROM_PX;
      if (held.moved)
        change({ view: { ...view, x: held.view.x - dx / w, y: held.view.y - dy / h } });
    },
    onPointerUp({ nativeEvent }: PointerEvent) {
      const clicked = drag.current && !drag.current.moved;
      const { view } = now();
      const index = indexAt(frame, view, pointIn(nativeEvent));
      drag.current = undefined;
      if (!clicked || index >= total) return;
      if (Math.min(...cellSize(frame, view.zoom)) < OPEN_FROM_PX) change(closeUp(frame, index));
      else open(index);
    },
    onPointerLeave() {
      drag.current = undefined;
      setHover(-1);
    },
  };
  return { area, handlers, hover: hover < total ? hover : -1, zoom, fit };
}
