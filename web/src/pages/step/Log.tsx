import { useQuery } from '@tanstack/react-query';
import { useLocation } from '@tanstack/react-router';
import { useMemo, useState } from 'react';
import { paused } from '../../api/queries';
import { attemptPath } from '../../api/routes';
import type { StepInstance } from '../../api/types';
import { useCommands } from '../../lib/commands';
import { download, toast } from '../../lib/feedback';
import { bytes, count, plural } from '../../lib/format';
import { isRecord } from '../../lib/json';
import { statusOf } from '../../lib/status';
import { useStore } from '../../lib/store';
import { browserHistory, hrefWith, navigate, setQuery, useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { VirtualRows } from '../../ui/VirtualRows';
import { LineText } from './LineText';
import {
  contextOf,
  linesOf,
  readWhole,
  readWindow,
  search,
  WINDOW_BYTES,
  type LogPath,
  type Match,
  type Piece,
  type Stream,
} from './logWindow';

const STREAMS: Stream[] = ['stdout', 'stderr'];

const tell = (error: Error) => toast(error.message);
const matchHref = ({ stream, offset }: Match) => `${hrefWith({ stream, from: offset })}#L1`;
/** The index of the line that a hash names, or -1. */
const lineIn = (hash: string) => Number(/^#?L(\d+)$/.exec(hash)?.[1] ?? 0) - 1;
const isPartial = ({ offset, next_offset, size }: Piece) => offset > 0 || size - next_offset > 3;

/** `from` has an offset for each stream. Without it the windows follow the end. */
function useWindows(route: LogPath, streams: Stream[], from?: string) {
  const isPaused = useStore(paused);
  return useQuery<Piece[]>({
    queryKey: [route, streams, from],
    queryFn: ({ client, queryKey }) =>
      Promise.all(
        streams.map((stream, i) =>
          readWindow(
            route,
            stream,
            from ? Number(from.split(',')[i]) || 0 : undefined,
            client.getQueryData<Piece[]>(queryKey)?.[i],
          ),
        ),
      ),
    refetchInterval: ({ state }) =>
      !isPaused && !state.data?.every((piece) => piece.complete) && (state.error ? 10_000 : 1000),
  });
}

export function Log({ attempt }: { attempt: StepInstance }) {
  // Kubernetes keeps the log of a pod. The attempt has its last lines.
  const pod = attempt.artifacts?.maestro_kubernetes;
  const tail = isRecord(pod) && pod.execution_output;
  return tail && typeof tail === 'string' ? (
    <pre className="source">{tail}</pre>
  ) : (
    <ProcessLog attempt={attempt} />
  );
}

function ProcessLog({ attempt }: { attempt: StepInstance }) {
  const { q = '', stream = '', from } = useUrlQuery();
  const route = `${attemptPath(attempt, attempt.step_id, attempt.step_attempt_id)}/logs` as const;
  const streams = STREAMS.filter((each) => !stream || each === stream);
  const windows = useWindows(route, streams, from);
  const lines = useMemo(() => linesOf(windows.data ?? []), [windows.data]);
  const partial = windows.data?.some(isPartial);
  const linked = useLocation({ select: ({ hash }) => lineIn(hash) });
  const [atEnd, setAtEnd] = useState(true);
  const following = atEnd && linked < 0 && !q && !from;
  const hits = q
    ? lines.flatMap(({ text }, i) => (text.toLowerCase().includes(q.toLowerCase()) ? i : []))
    : [];
  // Lines are counted from the start of the window, so a link names the window too.
  const here = hrefWith({
    attempt: attempt.step_attempt_id,
    from: partial ? windows.data?.map(({ offset }) => offset).join() : null,
  });
  const lineHref = (index: number) => `${here}#L${index + 1}`;

  const nextHit = () => {
    // `linked` follows the address too late for a key that is held.
    const origin = lineIn(browserHistory().location.hash);
    const next = hits.find((i) => i > origin) ?? hits[0];
    if (next !== undefined) navigate(lineHref(next), { replace: true });
  };
  const firstError = () =>
    search(route, streams, { errors: true, first: 1 })
      .then(async ([match]) => {
        if (!match) return toast('No line looks like an error');
        const at = partial ? -1 : lines.findIndex(({ text }) => text.includes(match.text));
        if (at >= 0) return navigate(lineHref(at));
        const { offset, line } = await contextOf(route, match);
        navigate(`${hrefWith({ stream: match.stream, from: offset })}#L${line}`);
      })
      .catch(tell);
  const follow = () => {
    setAtEnd(!following);
    setQuery({ q: null, from: null });
  };
  useCommands([
    { label: 'Go to the log', key: 'l', run: () => document.getElementById('log')?.focus() },
    { label: 'Go to the first error', key: 'e', run: firstError },
  ]);
  return (
    <>
      <header>
        <SearchField
          name="q"
          label="Find in log"
          title="Enter goes to the next line found"
          onKeyDown={(event) => event.key === 'Enter' && nextHit()}
        />
        <span className="note grow nowrap">
          {q && `${count(hits.length)} found${partial ? ' in this part' : ''}`}
        </span>
        <button className="btn small" onClick={firstError}>
          First error
        </button>
        <select
          className="btn small"
          aria-label="Stream"
          value={stream}
          onChange={(event) => setQuery({ stream: event.target.value, from: null })}
        >
          <option value="">Both streams</option>
          <option>stdout</option>
          <option>stderr</option>
        </select>
        <button className="btn small" aria-pressed={following} onClick={follow}>
          Follow
        </button>
      </header>
      {q && partial && <Matches route={route} streams={streams} find={q} />}
      <Loaded query={windows}>
        {(pieces) =>
          lines.length === 0 ? (
            <Empty title={attempt.runtime_state.end_time ? 'The log is empty' : 'No output yet'} />
          ) : (
            <>
              <VirtualRows
                id="log"
                className={
                  statusOf(attempt.runtime_state.status, 'past').kind === 'fail'
                    ? 'log failed'
                    : 'log'
                }
                role="group"
                aria-label={`Output of attempt ${attempt.step_attempt_id}`}
                tabIndex={0}
                rows={lines}
                rowHeight={20}
                reveal={following ? lines.length - 1 : linked >= 0 ? linked : hits[0]}
                onScroll={({ currentTarget: box }) =>
                  setAtEnd(box.scrollHeight - box.scrollTop - box.clientHeight < 30)
                }
              >
                {(line, i) => (
                  <div
                    key={i}
                    className={`line ${line.stream}`}
                    aria-current={i === linked || undefined}
                  >
                    <a href={lineHref(i)} tabIndex={-1}>
                      {pieces.some(({ offset }) => offset > 0) && '+'}
                      {i + 1}
                    </a>
                    <LineText line={line} find={q} />
                  </div>
                )}
              </VirtualRows>
              <Foot route={route} name={attempt.step_id} pieces={pieces} lines={lines.length} />
            </>
          )
        }
      </Loaded>
    </>
  );
}

function Matches({ route, streams, find }: { route: LogPath; streams: Stream[]; find: string }) {
  const matches = useQuery({
    queryKey: [route, 'matches', streams, find],
    queryFn: () => search(route, streams, { find, first: 50 }),
  });
  return (
    <nav className="matches scroll" aria-label="Found in the whole log">
      <Loaded query={matches}>
        {(found) => (
          <>
            <p className="note">
              {found.length
                ? 'The first lines found in the whole log:'
                : 'Not found in the whole log.'}
            </p>
            {found.map((match, i) => (
              <a key={i} className="mono cut" href={matchHref(match)}>
                {match.text}
              </a>
            ))}
          </>
        )}
      </Loaded>
    </nav>
  );
}

function Foot({
  route,
  name,
  pieces,
  lines,
}: {
  route: LogPath;
  name: string;
  pieces: Piece[];
  lines: number;
}) {
  const sum = (member: 'size' | 'dropped') =>
    pieces.reduce((total, piece) => total + piece[member], 0);
  const move = (label: string, offset: (piece: Piece) => number) => (
    <a className="accent" href={hrefWith({ from: pieces.map(offset).join() })}>
      {label}
    </a>
  );
  const save = async () =>
    download(
      `${name}.log`,
      ...(await Promise.all(pieces.map(({ stream }) => readWhole(route, stream)))).flat(),
    );
  return (
    <div className="foot row wrap note">
      <span className="grow">
        {plural(lines, 'line')}
        {pieces.some(isPartial) ? ' of a log of' : ','} {bytes(sum('size'))}
        {sum('dropped') > 0 && `; ${bytes(sum('dropped'))} were not kept`}
      </span>
      {pieces.some(({ offset }) => offset > 0) && (
        <>
          {move('Beginning', () => 0)}
          {move('Earlier', ({ offset }) => Math.max(0, offset - WINDOW_BYTES))}
        </>
      )}
      {pieces.some(({ next_offset, size }) => next_offset < size) &&
        move('Later', (piece) => piece.next_offset)}
      <button className="btn small quiet" onClick={() => save().catch(tell)}>
        Download log
      </button>
    </div>
  );
}
