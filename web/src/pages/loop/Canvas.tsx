import { useLayoutEffect, useMemo, useRef, type ComponentProps } from 'react';
import { theme, token } from '../../lib/settings';
import { useStore } from '../../lib/store';
import type { Frame, View } from './geometry';
import { paint, paletteOf } from './paint';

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
  const image = useMemo(() => new ImageData(width, height), [width, height]);
  useLayoutEffect(() => {
    const palette = (palettes[themeName] ??= paletteOf(token));
    paint(
      new Uint32Array(image.data.buffer),
      tones,
      palette,
      { rows, columns, width: image.width, height: image.height },
      { zoom, x, y },
    );
    canvas.current?.getContext('2d')?.putImageData(image, 0, 0);
  }, [image, tones, themeName, rows, columns, zoom, x, y]);
  return <canvas {...rest} ref={canvas} width={width} height={height} />;
}
