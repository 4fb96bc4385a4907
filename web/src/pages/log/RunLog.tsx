import { hasEnded } from '../../lib/status';
import { setQuery, useUrlQuery } from '../../lib/url';
import type { RunView } from '../run/resolve';
import { LogViewer } from './LogViewer';

export function RunLog({ place, run }: RunView) {
  const { log_step: path = '' } = useUrlQuery();
  const started = run.steps.filter((step) => step.start_time).map((step) => step.step_id);
  return (
    <section className="panel run-log" aria-label="Run log">
      <LogViewer run={run} path={path} place={place} ended={hasEnded(run.status)}>
        <select
          className="btn small"
          aria-label="Step"
          value={path}
          onChange={({ target }) => setQuery({ log_step: target.value, at: null })}
        >
          {[...new Set(['', ...started, path])].map((each) => (
            <option key={each} value={each}>
              {each || 'All steps'}
            </option>
          ))}
        </select>
      </LogViewer>
    </section>
  );
}
