import { useState } from 'react';
import { useDenial, type Permission } from '../../api/permissions';
import type { AttentionEntry, FailedRun, RunFailureCause } from '../../api/types';
import { plural, relative } from '../../lib/format';
import { runHref } from '../../lib/links';
import { statusOf } from '../../lib/status';
import { isLoop } from '../../lib/steps';
import { ActionButton } from '../../ui/actions';
import { Time } from '../../ui/Time';
import { applyBulk, confirmBulk, runName, type BulkVerb } from '../runs/bulk';
import { NoteText } from '../runs/RunNote';
import { AttentionRow } from './AttentionRow';

interface Props {
  cause: RunFailureCause;
  /** The newest failure of each workflow, which names the top-level step. */
  failures: AttentionEntry[];
  gone: boolean;
  onErrors: (errors: string[]) => void;
}

/** The open failures that have the same error, in any workflow. */
export function CauseRow({ cause, failures, gone, onErrors }: Props) {
  const { runs } = cause;
  const restartable = runs.filter((run) => !run.restarts_with_parent);
  const workflows = [...new Set(runs.map((run) => run.workflow_id))];
  const denial = useDenial(...workflows.map((id): Permission => ['run', `workflow:${id}`]));
  const [newest] = runs;
  if (!newest) return null;
  const only = runs.length === 1 ? newest : undefined;
  const step = newest.failed_step;
  const loop = failures.find(
    ({ workflow_id, workflow_instance_id, step_type = '' }) =>
      isLoop(step_type) &&
      workflow_id === newest.workflow_id &&
      workflow_instance_id === newest.workflow_instance_id,
  );
  const apply = async (verb: BulkVerb, targets: FailedRun[]) => {
    if (verb === 'Acknowledge' && !only && !(await confirmBulk(verb, targets)))
      return 'Nothing has changed';
    const { message, errors } = await applyBulk(verb, targets);
    onErrors(errors);
    return message;
  };
  return (
    <AttentionRow
      name={
        only
          ? runName(only)
          : `${plural(runs.length, 'run')} of ${workflows.length > 1 ? plural(workflows.length, 'workflow') : newest.workflow_id}`
      }
      href={only && runHref(only)}
      runDate={only?.run_date}
      verdict={['fail', statusOf(newest.status).word]}
      when={<Time at={cause.last_time} format={relative} />}
      gone={gone}
      actions={
        <>
          {loop && (
            <a className="btn small" href={runHref(newest, loop.step_id)}>
              See causes
            </a>
          )}
          {step && (
            <a
              className="btn small"
              href={runHref(step, step.step_id)}
              data-row={!only || undefined}
            >
              Open log
            </a>
          )}
          <ActionButton
            className="small"
            label={only ? 'Acknowledge' : 'Acknowledge…'}
            disabled={!!denial}
            run={() => apply('Acknowledge', runs)}
          />
          {restartable.length > 0 && (
            <ActionButton
              className="small"
              label={only ? 'Restart' : `Restart ${plural(restartable.length, 'run')}`}
              disabled={!!denial}
              run={() => apply('Restart', restartable)}
            />
          )}
        </>
      }
    >
      <p className="cause" title={cause.message}>
        {only && step && (
          <>
            <code>{step.step_id}</code>:{' '}
          </>
        )}
        {cause.message}
      </p>
      {only ? <NoteText run={only} /> : <RunList runs={runs} />}
      {only?.restarts_with_parent && <p className="note">Restarts with its parent run.</p>}
      {denial && <p className="note">{denial}</p>}
    </AttentionRow>
  );
}

function RunList({ runs }: { runs: FailedRun[] }) {
  const [open, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary className="note">Show the runs</summary>
      {open &&
        runs.map((run) => (
          <div key={runName(run)} className="cause-run">
            <a className="link" href={runHref(run)}>
              {runName(run)}
            </a>{' '}
            <span className="note">
              {run.run_date && `for ${run.run_date}`}
              {run.restarts_with_parent && ', restarts with its parent run'}
            </span>
            <NoteText run={run} />
          </div>
        ))}
    </details>
  );
}
