import { useLayoutEffect, useMemo, useRef, useState, type ReactNode } from 'react';
import type { StepFile } from '../../api/types';
import { Code } from '../../ui/Code';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { Card } from './Card';
import { readNotebook, svgUrl, type Cell, type Output } from './notebook';
import { chartPage } from './plotly';
import { markdownToHtml, sanitize, type ResolveUrl } from './sanitize';

interface HtmlProps {
  html: string;
  resolve: ResolveUrl;
  /** Shown if nothing of the HTML is safe to show. */
  fallback?: ReactNode;
}

function SafeHtml({ html, resolve, fallback }: HtmlProps) {
  const container = useRef<HTMLDivElement>(null);
  const [isBlank, setBlank] = useState(false);
  useLayoutEffect(() => {
    const content = sanitize(html, resolve);
    setBlank(!content.textContent.trim() && !content.querySelector('img'));
    container.current?.replaceChildren(content);
  }, [html, resolve]);
  return (
    <>
      <div ref={container} className="prose" hidden={isBlank} />
      {isBlank && fallback}
    </>
  );
}

function Markdown({ text, resolve }: { text: string; resolve: ResolveUrl }) {
  return <SafeHtml html={useMemo(() => markdownToHtml(text), [text])} resolve={resolve} />;
}

function CellOutput({ output, resolve }: { output: Output; resolve: ResolveUrl }) {
  if (output.kind === 'image') return <img src={output.url} alt="Output of the cell" />;
  if (output.kind === 'markdown') return <Markdown text={output.text} resolve={resolve} />;
  if (output.kind === 'chart')
    return <Card name="Chart of the cell" html={chartPage(output.text)} />;
  if (output.kind !== 'html') return <pre className={`output-${output.kind}`}>{output.text}</pre>;
  const fallback = (
    <>
      {output.fallback && <pre>{output.fallback}</pre>}
      <p className="note">
        This output is interactive. Download the notebook to see it in Jupyter.
      </p>
    </>
  );
  return <SafeHtml html={output.text} resolve={resolve} fallback={fallback} />;
}

function Source({ cell }: { cell: Cell }) {
  const code = (
    <pre className="code" data-number={cell.number && `[${cell.number}]`}>
      <Code text={cell.source} language={cell.language ?? ''} />
    </pre>
  );
  if (!cell.isInjected) return code;
  return (
    <details>
      <summary>Parameters of this run</summary>
      {code}
    </details>
  );
}

function NotebookCell({ cell, showsCode }: { cell: Cell; showsCode: boolean }) {
  const limit = useLimit(100);
  const resolve = useMemo<ResolveUrl>(
    () => (name, use) => (use === 'image' ? cell.images.get(decodeName(name)) : undefined),
    [cell],
  );
  if (cell.type === 'markdown') return <Markdown text={cell.source} resolve={resolve} />;
  return (
    <>
      {showsCode && cell.source && <Source cell={cell} />}
      {cell.outputs.slice(0, limit.value).map((output, i) => (
        <CellOutput key={i} output={output} resolve={resolve} />
      ))}
      <ShowMore limit={limit} total={cell.outputs.length} />
    </>
  );
}

export function Notebook({ text }: { text: string }) {
  const cells = useMemo(() => readNotebook(text), [text]);
  const [showsCode, setShowsCode] = useState(true);
  const limit = useLimit(200);
  if (!cells) return <p className="soft">This file is not a valid Jupyter notebook.</p>;
  return (
    <>
      <label className="row soft">
        <input type="checkbox" checked={showsCode} onChange={() => setShowsCode(!showsCode)} />
        Show code
      </label>
      {cells.slice(0, limit.value).map((cell, i) => (
        <NotebookCell key={i} cell={cell} showsCode={showsCode} />
      ))}
      <ShowMore limit={limit} total={cells.length} />
    </>
  );
}

function decodeName(url: string) {
  try {
    return decodeURIComponent(url);
  } catch {
    return url;
  }
}

interface Props {
  file: StepFile;
  text: string;
  /** A report can refer to the other files of its step by name. */
  files: StepFile[];
}

export default function Document({ file, text, files }: Props) {
  const resolve = useMemo<ResolveUrl>(
    () => (url, use) => {
      const name = decodeName(url).replace(/^\.\//, '');
      const found = files.find((each) => each.step_id === file.step_id && each.name === name);
      return use === 'image' ? found?.image_url : found?.url;
    },
    [files, file.step_id],
  );
  if (file.kind === 'file')
    return <Card name={file.name} html={/json$/i.test(file.name) ? chartPage(text) : text} />;
  if (file.kind === 'image') return <img src={svgUrl(text)} alt={file.name} />;
  if (file.kind === 'notebook') return <Notebook text={text} />;
  return <Markdown text={text} resolve={resolve} />;
}
