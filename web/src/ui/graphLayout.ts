import type { ELK, ElkNode } from 'elkjs/lib/elk-api';
import workerUrl from 'elkjs/lib/elk-worker.min.js?url';
import { placeInColumns } from './graph/columnLayout';

export interface Shape {
  nodes: { id: string; width: number; height: number }[];
  edges: { from: string; to: string }[];
  /** Between columns, in px. */
  gap?: number;
}

export interface Box {
  left: number;
  top: number;
  width: number;
  height: number;
}

export interface Layout {
  width: number;
  height: number;
  boxes: Map<string, Box>;
  /** SVG paths by `edgeId`. */
  lines: Map<string, string>;
}

export const edgeId = ({ from, to }: Shape['edges'][number]) => `${from}\n${to}`;

let engine: ELK | undefined;

/** ELK draws fewer crossings, but is too slow for more nodes. */
const ELK_NODES_MAX = 100;

/** Places a graph from left to right. */
export async function layOut(shape: Shape): Promise<Layout> {
  if (shape.nodes.length <= ELK_NODES_MAX) return layOutWithElk(shape);
  const { width, height, boxes } = placeInColumns(shape);
  const port = (id: string, side: 0 | 1) => {
    const box = boxes.get(id);
    return box ? { x: box.left + side * box.width, y: box.top + box.height / 2 } : [];
  };
  const lines = shape.edges.map(
    (edge) => [edgeId(edge), curve([port(edge.from, 1), port(edge.to, 0)].flat())] as const,
  );
  return { width, height, boxes, lines: new Map(lines) };
}

async function layOutWithElk({ nodes, edges, gap = 36 }: Shape): Promise<Layout> {
  const { default: Elk } = await import('elkjs/lib/elk-api');
  engine ??= new Elk({ workerUrl, algorithms: ['layered'] });
  const graph: ElkNode = await engine.layout({
    id: '\n',
    layoutOptions: {
      'elk.algorithm': 'layered',
      'elk.padding': '[top=0,left=0,bottom=0,right=0]',
      'elk.edgeRouting': 'POLYLINE',
      'elk.aspectRatio': '3',
      'elk.spacing.nodeNode': '16',
      'elk.layered.mergeEdges': 'true',
      // Slanted lines need more space the higher a graph is.
      'elk.layered.spacing.nodeNodeBetweenLayers': String(nodes.length > 30 ? 120 : gap),
      'elk.layered.nodePlacement.bk.fixedAlignment': 'BALANCED',
    },
    children: nodes,
    edges: edges.map((edge) => ({ id: edgeId(edge), sources: [edge.from], targets: [edge.to] })),
  });
  return {
    width: graph.width ?? 0,
    height: graph.height ?? 0,
    boxes: new Map(
      graph.children?.map(({ id, x = 0, y = 0, width = 0, height = 0 }) => [
        id,
        { left: x, top: y, width, height },
      ]),
    ),
    lines: new Map(
      graph.edges?.map(({ id, sections = [] }) => [
        id,
        curve(
          sections.flatMap((part) => [part.startPoint, ...(part.bendPoints ?? []), part.endPoint]),
        ),
      ]),
    ),
  };
}

function curve(points: { x: number; y: number }[]) {
  return points
    .map(({ x, y }, i) => {
      const last = points[i - 1];
      if (!last) return `M${x} ${y}`;
      const middle = (last.x + x) / 2;
      return `C${middle} ${last.y} ${middle} ${y} ${x} ${y}`;
    })
    .join('');
}
