import { isRecord, recordsIn } from '../../lib/json';

export type Output =
  | { kind: 'text' | 'stderr' | 'error' | 'markdown' | 'chart'; text: string }
  | { kind: 'html'; text: string; fallback: string }
  | { kind: 'image'; url: string };

export interface Cell {
  type: string;
  source: string;
  language?: string;
  number?: number;
  /** Papermill added this cell to set the parameters of the run. */
  isInjected: boolean;
  outputs: Output[];
  /** Data URLs by `attachment:NAME`. */
  images: Map<string, string>;
}

const TEXT_MAX = 100_000;
const RASTER_TYPES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp'];

/** Scripts in an SVG do not run while it is the source of an `<img>`. */
export const svgUrl = (svg: string) =>
  `data:image/svg+xml;charset=utf-8,${encodeURIComponent(svg.replace(/\p{Surrogate}/gu, ''))}`;

/** The format allows a string or a list of lines. */
const joined = (value: unknown, separator = '') =>
  [value]
    .flat()
    .filter((part) => typeof part === 'string')
    .join(separator);

/** What a terminal would show: no color codes, and only the last state of a progress bar. */
function terminalText(raw: string) {
  const text = raw
    // eslint-disable-next-line no-control-regex -- Color codes start with the escape character.
    .replace(/\x1b\[[\d;?]*[A-Za-z]/g, '')
    .split('\n')
    .map((line) => line.split('\r').findLast(Boolean) ?? '')
    .join('\n')
    .trimEnd();
  if (text.length <= TEXT_MAX) return text;
  return `${text.slice(0, TEXT_MAX)}\n… Download the notebook to read the rest of this output.`;
}

function imageUrl(data: Record<string, unknown>) {
  const type = RASTER_TYPES.find((each) => data[each]);
  if (type) return `data:${type};base64,${joined(data[type]).replace(/\s/g, '')}`;
  return data['image/svg+xml'] ? svgUrl(joined(data['image/svg+xml'])) : undefined;
}

function readOutput(output: Record<string, unknown>): Output {
  if (output.output_type === 'stream')
    return {
      kind: output.name === 'stderr' ? 'stderr' : 'text',
      text: terminalText(joined(output.text)),
    };
  if (output.output_type === 'error') {
    const text = joined(output.traceback, '\n') || joined([output.ename, output.evalue], ': ');
    return { kind: 'error', text: terminalText(text) };
  }
  const data = isRecord(output.data) ? output.data : {};
  const url = imageUrl(data);
  const text = terminalText(joined(data['text/plain']));
  const chart = data['application/vnd.plotly.v1+json'];
  if (chart && !url) return { kind: 'chart', text: JSON.stringify(chart) };
  if (url) return { kind: 'image', url };
  if (data['text/html']) return { kind: 'html', text: joined(data['text/html']), fallback: text };
  if (data['text/markdown']) return { kind: 'markdown', text: joined(data['text/markdown']) };
  if (data['application/json'])
    return { kind: 'text', text: terminalText(JSON.stringify(data['application/json'], null, 2)) };
  return text ? { kind: 'text', text } : { kind: 'html', text: '', fallback: '' };
}

function readCell(cell: Record<string, unknown>): Cell {
  const images = new Map<string, string>();
  for (const [name, data] of Object.entries(isRecord(cell.attachments) ? cell.attachments : {})) {
    const url = isRecord(data) && imageUrl(data);
    if (url) images.set(`attachment:${name}`, url);
  }
  return {
    type: joined(cell.cell_type),
    source: joined(cell.source),
    number: typeof cell.execution_count === 'number' ? cell.execution_count : undefined,
    isInjected:
      isRecord(cell.metadata) && [cell.metadata.tags].flat().includes('injected-parameters'),
    outputs: recordsIn(cell.outputs).map(readOutput),
    images,
  };
}

/** Reads version 4 of the notebook format. Returns nothing for any other file. */
export function readNotebook(text: string): Cell[] | undefined {
  let notebook: unknown;
  try {
    notebook = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!isRecord(notebook) || !Array.isArray(notebook.cells)) return undefined;
  const kernel = isRecord(notebook.metadata) && notebook.metadata.kernelspec;
  const language = isRecord(kernel) ? joined(kernel.language) : undefined;
  return recordsIn(notebook.cells).map((cell) => ({ ...readCell(cell), language }));
}
