import { useLayoutEffect, useRef } from 'react';
import { theme, token } from '../../lib/settings';
import { useStore } from '../../lib/store';

export interface Label {
  text: string;
  x: number;
  y: number;
  align: CanvasTextAlign;
}

interface Props {
  labels: Label[];
  /** The part of the plot that they lie in. */
  box: { left: number; top: number; width: number; height: number };
}

/** Texts that change with each frame of a gesture. As elements they cost a layout each time. */
export function Labels({ labels, box }: Props) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const themeName = useStore(theme);
  const { left, top, width, height } = box;
  const scale = devicePixelRatio;
  useLayoutEffect(() => {
    const context = canvas.current?.getContext('2d');
    if (!context) return;
    context.setTransform(scale, 0, 0, scale, -left * scale, -top * scale);
    context.font = `${token('--t-11')} ${token('--font')}`;
    context.fillStyle = token('--ink-3');
    context.textBaseline = 'middle';
  }, [themeName, scale, left, top, width, height]);
  useLayoutEffect(() => {
    const context = canvas.current?.getContext('2d');
    if (!context) return;
    context.clearRect(left, top, width, height);
    for (const { text, x, y, align } of labels) {
      context.textAlign = align;
      context.fillText(text, Math.round(x), Math.round(y));
    }
  });
  return (
    <canvas
      ref={canvas}
      className="labels"
      aria-hidden="true"
      style={box}
      width={Math.ceil(width * scale)}
      height={Math.ceil(height * scale)}
    />
  );
}
