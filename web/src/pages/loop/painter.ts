import type { Frame, View } from './geometry';
import { paint } from './paint';
import type { Order } from './paintWorker';

export interface Picture {
  tones: Uint8Array;
  palette: Uint32Array;
  frame: Frame;
  view: View;
}

const isSame = (a: View, b: View) => a.zoom === b.zoom && a.x === b.x && a.y === b.y;

/**
 * Keeps a canvas painted. A gesture changes the view with each frame, so from the first one
 * on a worker paints, and skips what it cannot keep up with. Before that the page paints at once.
 */
export class Painter {
  private pixels = new Uint32Array();
  private worker?: Worker | 'failed';
  private wanted?: Picture;
  /** The picture that the worker is busy with, and has the pixels for. */
  private ordered?: Picture;
  private tonesInWorker?: Uint8Array;

  constructor(private readonly canvas: HTMLCanvasElement) {}

  show(picture: Picture) {
    const before = this.wanted;
    this.wanted = picture;
    if (this.ordered) return;
    // A canvas of a new size is black until it is painted.
    const fits = before?.frame.width === picture.frame.width;
    if (fits && (this.worker || !isSame(before.view, picture.view))) this.order(picture);
    else this.paintNow(picture);
  }

  close() {
    if (this.worker !== 'failed') this.worker?.terminate();
  }

  private paintNow(picture: Picture) {
    const { tones, palette, frame, view } = picture;
    paint(this.pixelsFor(frame), tones, palette, frame, view);
    this.put(frame);
  }

  private order(picture: Picture) {
    this.worker ??= this.startWorker();
    if (this.worker === 'failed') return this.paintNow(picture);
    const pixels = this.pixelsFor(picture.frame);
    const tones = picture.tones === this.tonesInWorker ? undefined : picture.tones;
    this.worker.postMessage({ ...picture, tones, pixels } satisfies Order, [pixels.buffer]);
    this.tonesInWorker = picture.tones;
    this.ordered = picture;
  }

  private startWorker() {
    const worker = new Worker(new URL('./paintWorker.ts', import.meta.url), { type: 'module' });
    worker.onmessage = ({ data }: MessageEvent<Order['pixels']>) => {
      const { ordered, wanted } = this;
      this.ordered = undefined;
      this.pixels = data;
      if (ordered) this.put(ordered.frame);
      if (wanted && wanted !== ordered) this.order(wanted);
    };
    // Its file is fetched only now, when the server may be away or of another version.
    worker.onerror = () => {
      worker.terminate();
      this.worker = 'failed';
      this.ordered = undefined;
      if (this.wanted) this.paintNow(this.wanted);
    };
    return worker;
  }

  private pixelsFor({ width, height }: Frame) {
    if (this.pixels.length !== width * height) this.pixels = new Uint32Array(width * height);
    return this.pixels;
  }

  private put({ width, height }: Frame) {
    const image = new ImageData(new Uint8ClampedArray(this.pixels.buffer), width, height);
    this.canvas.getContext('2d', { alpha: false })?.putImageData(image, 0, 0);
  }
}
