import './log.css';
import { useMutation } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { useLastRead } from '../../api/queries';
import { runPath } from '../../api/routes';
import { useCommands } from '../../lib/commands';
import { toast } from '../../lib/feedback';
import type { Place } from '../../lib/links';
import { keyIn, setQuery, useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded, Loading } from '../../ui/states';
import { LogFooter } from './LogFooter';
import { contextQuery, LogLines } from './LogLines';
import { readPage, type LogSource } from './readLog';
import { useLogWindow } from './useLogWindow';

interface Props {
  run: LogSource['run'];
  /** The node whose subtree is shown. Default: the run. */
  path?: string;
  /** Shows only this attempt of the node. */
  attempt?: number;
  /** That of the run. With it, each line links to its step. */
  place?: Place;
  ended: boolean;
  /** More filters. */
  children?: ReactNode;
}

/** The log of a run, a subtree or an attempt. The server orders and searches it. */
export function LogViewer({ run, path, attempt, place, ended, children }: Props) {
  const url = useUrlQuery();
  const find = url.q ?? '';
  const errors = url.log === 'errors' || undefined;
  const stream = keyIn({ stdout: 0, stderr: 0 }, url.stream);
  const source = { run, query: { path, attempt, stream, find, errors } };
  // Scrolling up stops the updates, until the view changes.
  const view = JSON.stringify([source.query, url.at]);
  const [heldView, holdView] = useState('');
  const follows = heldView !== view && !url.at;
  const query = useLogWindow(source, url.at, !ended && (follows || !!url.at));
  useLastRead(`${runPath(run)}/tree/log`, ended);
  const emptyTitle = ended ? 'The log is empty' : 'No output yet';
  return (
    <div className="log-viewer">
      <header className="row wrap">
        <SearchField name="q" label="Find in log" resets="at" />
        {children}
        <Filters {...source} />
        {!ended && (
          <button
            className="btn small"
            aria-pressed={follows}
            onClick={() => {
              holdView(follows ? view : '');
              setQuery({ at: null });
            }}
          >
            Follow
          </button>
        )}
      </header>
      <Loaded query={query}>
        {(shown) => (
          <>
            {shown.lines.length > 0 ? (
              <LogLines
                {...{ find, place, follows }}
                lines={shown.lines}
                at={url.at}
                onScroll={(isAtEnd) => holdView(isAtEnd ? '' : view)}
              />
            ) : shown.readMs === undefined ? (
              <Loading />
            ) : (
              <Empty title={find || errors ? 'No line matches' : emptyTitle} />
            )}
            {query.error && <p className="pad error">{query.error.message}</p>}
            <LogFooter source={source} shown={shown} />
          </>
        )}
      </Loaded>
    </div>
  );
}

function Filters({ run, query }: LogSource) {
  const search = useMutation({
    mutationFn: () => readPage({ run, query: { ...query, find: '', errors: true } }, { first: 1 }),
    networkMode: 'always',
  });
  const firstError = () =>
    search.mutate(undefined, {
      onSuccess: ({ lines: [line] }) =>
        line ? setQuery(contextQuery(line.position)) : toast('No line looks like an error'),
      onError: (error) => toast(error.message),
    });
  useCommands([
    { label: 'Go to the log', key: 'l', run: () => document.getElementById('log')?.focus() },
    { label: 'Go to the first error', key: 'e', run: firstError },
  ]);
  return (
    <>
      <button className="btn small" onClick={firstError}>
        {search.isPending ? 'Searching…' : 'First error'}
      </button>
      <button
        className="btn small"
        aria-pressed={!!query.errors}
        onClick={() => setQuery({ log: query.errors ? null : 'errors', at: null })}
      >
        Errors only
      </button>
      <select
        className="btn small"
        aria-label="Stream"
        value={query.stream ?? ''}
        onChange={({ target }) => setQuery({ stream: target.value })}
      >
        <option value="">Both streams</option>
        <option>stdout</option>
        <option>stderr</option>
      </select>
    </>
  );
}
