import type { Progress, StepProgress } from '../../api/types';
import { count, duration, plural } from '../../lib/format';
import { useNow } from '../../lib/hooks';
import { shownStepStatus, statusOf } from '../../lib/status';
import { failureOf } from '../../lib/steps';
import { Glyph, ProgressBar } from '../../ui/status';
import { readDataReport } from '../results/dataReport';
import { lastAttemptPath, useAtState } from '../run/queries';
import { endedOf, loopShares } from './estimate';

interface Props {
  run: Progress;
  step: StepProgress;
  /** Whether to request the step's attempt for its number of rows or models. */
  readsData?: boolean;
}

function factOf(step: StepProgress) {
  const { start_time, end_time, foreach, attempt = 0 } = step;
  const { kind, word } = statusOf(shownStepStatus(step), 'step');
  if (foreach) {
    const shares = loopShares(foreach);
    if (shares.fail) return `${count(shares.fail)} of ${count(foreach.total)} failed`;
    if (kind === 'run') return `${count(endedOf(shares))} of ${count(foreach.total)} done`;
    if (kind === 'ok') return plural(foreach.total, 'iteration');
  }
  if (step.while && (kind === 'ok' || kind === 'run'))
    return plural(step.while.launched, 'iteration');
  if (step.status === 'FATALLY_FAILED') return failureOf(step).cause || word;
  if (kind !== 'ok' || !start_time || !end_time) return word;
  if (!attempt) return 'From earlier run';
  return duration(end_time - start_time) + (attempt > 1 ? `, attempt ${attempt}` : '');
}

function DataFact({ run, step }: Props) {
  const attempt = useAtState(lastAttemptPath(run, step), step.status).data;
  const { row_count, model_count } = readDataReport(attempt?.artifacts?.tutti_data);
  if (model_count) return plural(model_count, 'dbt result');
  return row_count === undefined ? factOf(step) : plural(row_count, 'row');
}

function Elapsed({ run, step: { start_time = run.now } }: Props) {
  return `Running, ${duration(Math.max(run.now, useNow()) - start_time)}`;
}

/** The status of a step, and the one fact about it that matters most. */
export function StepFact({ run, step, readsData }: Props) {
  const isTicking = shownStepStatus(step) === 'RUNNING' && !step.foreach && !step.while;
  const Live = readsData ? DataFact : isTicking && Elapsed;
  return (
    <>
      <Glyph status={shownStepStatus(step)} of="step" />
      {Live ? <Live run={run} step={step} /> : factOf(step)}
      {!!step.foreach?.total && (
        <ProgressBar className="thin" shares={loopShares(step.foreach)} label="Iterations" />
      )}
    </>
  );
}
