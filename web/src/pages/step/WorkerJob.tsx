import { useApi } from '../../api/queries';
import { attemptPath } from '../../api/routes';
import type { StepInstance } from '../../api/types';

/** What the worker has reported. Reports change no status, so they are read by the clock. */
export function WorkerJob({ attempt }: { attempt: StepInstance }) {
  const running = !attempt.runtime_state.end_time;
  const { data = attempt } = useApi(
    running && attemptPath(attempt, attempt.step_id, attempt.step_attempt_id),
    { live: false, everyMs: 2000 },
  );
  const { name = 'no worker', progress, message, external_id } = data.worker ?? {};
  return (
    <dl className="kv">
      <dt>Taken by</dt>
      <dd>{name}</dd>
      {progress !== undefined && attempt.runtime_state.status !== 'SUCCEEDED' && (
        <>
          <dt>Progress</dt>
          <dd>
            <progress aria-label="Progress" value={progress} /> {Math.round(100 * progress)} %
          </dd>
        </>
      )}
      {message && (
        <>
          <dt>Last report</dt>
          <dd>{message}</dd>
        </>
      )}
      {external_id && (
        <>
          <dt>External id</dt>
          <dd>{external_id}</dd>
        </>
      )}
    </dl>
  );
}
