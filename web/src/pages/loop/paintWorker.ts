import type { Frame, View } from './geometry';
import { paint } from './paint';

export interface Order {
  /** Absent if they are those of the order before. */
  tones?: Uint8Array;
  palette: Uint32Array;
  frame: Frame;
  view: View;
  /** Goes to and fro, because a new one for each frame costs as much as filling it. */
  pixels: Uint32Array<ArrayBuffer>;
}

let tones: Uint8Array = new Uint8Array();

onmessage = ({ data: { palette, frame, view, pixels, ...rest } }: MessageEvent<Order>) => {
  tones = rest.tones ?? tones;
  paint(pixels, tones, palette, frame, view);
  postMessage(pixels, { transfer: [pixels.buffer] });
};
