import type { ELK, ElkNode } from 'elkjs/lib/elk-api';
import workerUrl from 'elkjs/lib/elk-worker.min.js?url';

export interface Shape {
  nodes: { id: string; width: number; height: number }[];
  edges: { from: string; to: string }[];
  /** Between columns, in px. */
  gap?: number;
}

export interface Layout {
  width: number;
  height: number;
  corners: Map<string, { left: number; top: number }>;
  /** SVG paths by `edgeId`. */
  lines: Map<string, string>;
}

export const edgeId = ({ from, to }: Shape['edges'][number]) => `${from}\n${to}`;

let engine: ELK | undefined;

/** Places a graph from left to right, in a worker. */
export async function layOut({ nodes, edges, gap = 36 }: Shape): Promise<Layout> {
  const { default: Elk } = await import('elkjs/lib/elk-api');
  engine ??= new Elk({ workerUrl, algorithms: ['layered'] });
  const graph: ElkNode = await engine.layout({
    id: '\n',
    layoutOptions: {
      'elk.algorithm': 'layered',
      'elk.padding': '[top=0,left=0,bottom=0,right=0]',
      // Slanted lines need more room the higher a graph is.
      'elk.edgeRouting': nodes.length > 30 ? 'ORTHOGONAL' : 'POLYLINE',
      'elk.aspectRatio': '3',
      'elk.spacing.nodeNode': '16',
      'elk.layered.mergeEdges': 'true',
      'elk.layered.spacing.nodeNodeBetweenLayers': String(gap),
      'elk.layered.nodePlacement.bk.fixedAlignment': 'BALANCED',
      'elk.layered.thoroughness': nodes.length > 100 ? '1' : '7',
    },
    children: nodes,
    edges: edges.map((edge) => ({ id: edgeId(edge), sources: [edge.from], targets: [edge.to] })),
  });
  return {
    width: graph.width ?? 0,
    height: graph.height ?? 0,
    corners: new Map(graph.children?.map(({ id, x = 0, y = 0 }) => [id, { left: x, top: y }])),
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
