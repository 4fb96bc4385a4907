import { useLayoutEffect, useRef, type ComponentProps } from 'react';
import { theme, token } from '../../lib/settings';
import { useStore } from '../../lib/store';
import type { Frame, View } from './geometry';
import { paletteOf } from './paint';
import { Painter } from './painter';

interface Props extends ComponentProps<'canvas'> {
  tones: Uint8Array;
  frame: Frame;
  view: View;
}

const palettes: Record<string, Uint32Array> = {};

/** A canvas with the cells in view. */
export function Canvas({
  tones,
  frame: { rows, columns, width, height },
  view: { zoom, x, y },
  ...rest
}: Props) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const themeName = useStore(theme);
  const painter = useRef<Painter>(undefined);
  useLayoutEffect(() => {
    const made = canvas.current ? new Painter(canvas.current) : undefined;
    painter.current = made;
    return () => made?.close();
  }, []);
  useLayoutEffect(() => {
    painter.current?.show({
      tones,
      palette: (palettes[themeName] ??= paletteOf(token)),
      frame: { rows, columns, width, height },
      view: { zoom, x, y },
    });
  }, [tones, themeName, rows, columns, width, height, zoom, x, y]);
  return <canvas {...rest} ref={canvas} width={width} height={height} />;
}
