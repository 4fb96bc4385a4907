import { get } from '../../api/client';
import { runPath, type QueryOf, type RunPath } from '../../api/routes';
import type { TreeLog, TreeLogLine } from '../../api/types';

type LogQuery = QueryOf<`${RunPath}/tree/log`>;

/** The lines of a run, a subtree or an attempt that pass some filters. */
export interface LogSource {
  run: Parameters<typeof runPath>[0];
  query: LogQuery;
}

export type LogPage = Pick<TreeLog, 'lines' | 'omissions'>;

interface Range {
  first?: number;
  last?: number;
  after?: string;
  before?: string;
}

/** The server reads a large tree in several parts, each of which has its own first or last lines. */
export async function readPage(
  { run, query }: LogSource,
  range: Range,
  signal?: AbortSignal,
  onPart?: (soFar: LogPage) => void,
) {
  const { first, last } = range;
  let page: LogPage = { lines: [], omissions: [] };
  for (let next: LogQuery = {}; ; onPart?.(page)) {
    const part = await get(`${runPath(run)}/tree/log`, { ...query, ...range, ...next }, signal);
    const all = [...page.lines, ...part.lines].sort((a, b) => (a.position < b.position ? -1 : 1));
    const lines = last ? all.slice(-last) : all.slice(0, first);
    page = { lines, omissions: [...page.omissions, ...part.omissions] };
    if (!part.cursor) return page;
    next = { cursor: part.cursor };
    if (lines.length === last) next.after = lines[0]?.position;
    if (lines.length === first) next.before = lines.at(-1)?.position;
  }
}

/** What a terminal would leave of a line: no color codes, and the last state of a progress bar. */
export function plain(line: string) {
  // eslint-disable-next-line no-control-regex -- Color codes begin with the escape character.
  const text = line.replace(/\x1b\[[0-9;?]*[a-z]/gi, '').trimEnd();
  return text.slice(text.lastIndexOf('\r') + 1);
}

export const labelOf = ({ path, attempt }: TreeLogLine) =>
  attempt > 1 ? `${path}, attempt ${attempt}` : path;

/** With times in UTC, and with the steps unless the log is that of one attempt. */
export const logText = ({ query }: LogSource, lines: TreeLogLine[]) =>
  lines
    .map((line) => {
      const time = line.time ? `${new Date(line.time).toISOString()} ` : '';
      return `${time}${query.attempt ? '' : `[${labelOf(line)}] `}${line.text}\n`;
    })
    .join('');

async function* readAllPages(source: LogSource, signal?: AbortSignal) {
  const first = 10_000;
  for (let after: string | undefined; ;) {
    const page = await readPage(source, { first, after }, signal);
    yield page;
    if (page.lines.length < first) return;
    after = page.lines.at(-1)?.position;
  }
}

export async function readWholeLog(source: LogSource) {
  const parts: Blob[] = [];
  const omissions: LogPage['omissions'] = [];
  for await (const page of readAllPages(source)) {
    parts.push(new Blob([logText(source, page.lines)]));
    omissions.push(...page.omissions);
  }
  return { parts, omissions };
}

const OMISSIONS = {
  forbidden: 'You may not view the subworkflow of',
  missing: 'Deleted, or on a node that is down: the log of',
  truncated: 'The size limit has removed lines from the log of',
  unavailable: 'Cannot read the log of',
};

export const omissionTexts = (omissions: LogPage['omissions']) =>
  Object.entries(OMISSIONS).flatMap(([name, text]) => {
    const paths = [
      ...new Set(omissions.filter(({ reason }) => reason === name).map(({ path }) => path)),
    ];
    const more = paths.length > 3 ? ' and others' : '';
    return paths.length ? `${text} ${paths.slice(0, 3).join(', ')}${more}.` : [];
  });
