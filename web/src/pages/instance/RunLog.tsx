import { useState } from 'react';
import { useApi, useLastRead } from '../../api/queries';
import { runPath } from '../../api/routes';
import type { RunLog as MergedLog } from '../../api/types';
import { count, plural } from '../../lib/format';
import { below, placeHref } from '../../lib/links';
import { hasEnded } from '../../lib/status';
import { runsProcess } from '../../lib/steps';
import { setQuery, useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { VirtualRows } from '../../ui/VirtualRows';
import type { RunView } from '../run/resolve';
import { LineText } from '../step/LineText';
import { plain } from '../step/logWindow';

const LINES_MAX = 5000;

/** The output of all steps of a run in the order of time. */
export function RunLog(view: RunView) {
  const { log } = useUrlQuery();
  if (!view.run.steps.some((step) => step.attempt && runsProcess(step.type)))
    return <Empty title="No step has a log" />;
  return (
    <Panel title="Run log" className="run-log" hint="all steps, merged by time">
      <Lines {...view} errors={log === 'errors'} />
    </Panel>
  );
}

function Lines({ place, run, errors }: RunView & { errors: boolean }) {
  const { log_find: find = '', log_step: step = '' } = useUrlQuery();
  const [atEnd, setAtEnd] = useState(true);
  const ended = hasEnded(run.status);
  const route = `${runPath(run)}/logs` as const;
  const query = useApi(route, {
    query: { step, find, errors: errors && !find ? true : undefined, limit: LINES_MAX },
    live: false,
    everyMs: !ended && 3000,
    keep: true,
  });
  useLastRead(route, ended);
  return (
    <>
      <div className="row wrap filters">
        <SearchField name="log_find" label="Find in run log" />
        <select
          className="btn small"
          aria-label="Step"
          value={step}
          onChange={({ target }) => setQuery({ log_step: target.value })}
        >
          <option value="">All steps</option>
          {run.steps
            .filter((each) => each.attempt && runsProcess(each.type))
            .map(({ step_id }) => (
              <option key={step_id}>{step_id}</option>
            ))}
        </select>
        <button
          className="btn small"
          aria-pressed={errors && !find}
          onClick={() => setQuery({ log: errors && !find ? 'all' : 'errors', log_find: '' })}
        >
          Errors only
        </button>
      </div>
      <Loaded query={query}>
        {(log) => (
          <>
            {log.lines.length ? (
              <VirtualRows
                className="log"
                role="group"
                aria-label="Lines of the run log"
                tabIndex={0}
                rows={log.lines}
                rowHeight={24}
                reveal={atEnd ? log.lines.length - 1 : -1}
                onScroll={({ currentTarget: box }) =>
                  setAtEnd(box.scrollHeight - box.scrollTop - box.clientHeight < 30)
                }
              >
                {({ step_id, attempt, stream, time, text }, i) => (
                  <div key={i} className={`log-line ${stream}`}>
                    <a
                      className="cut"
                      href={placeHref(below(place, step_id), { attempt })}
                      title={`${step_id}, attempt ${attempt}, ${stream}`}
                      tabIndex={-1}
                    >
                      {step_id}
                      {attempt > 1 && ` #${attempt}`}
                    </a>
                    <LineText line={{ stream, text: plain(text), time: time ?? 0 }} find={find} />
                  </div>
                )}
              </VirtualRows>
            ) : (
              <Empty title={find || errors ? 'No line matches' : 'No output'} />
            )}
            <Coverage log={log} />
          </>
        )}
      </Loaded>
    </>
  );
}

function Coverage({ log }: { log: MergedLog }) {
  const { lines, match_count, truncated_steps, unavailable_steps } = log;
  const names = (steps: string[]) =>
    steps.slice(0, 5).join(', ') + (steps.length > 5 ? ` and ${count(steps.length - 5)} more` : '');
  return (
    <p className="note coverage">
      {match_count > lines.length && `The last ${count(lines.length)} of `}
      {plural(match_count, 'line')}.
      {truncated_steps.length > 0 && ` Not read in full: ${names(truncated_steps)}.`}
      {unavailable_steps.length > 0 && ` Unavailable: ${names(unavailable_steps)}.`}
    </p>
  );
}
