import { request } from '../../api/client';
import { latestStepPath } from '../../api/routes';
import type { Params } from '../../api/types';
import { cli } from '../../lib/cli';
import { download } from '../../lib/feedback';
import { plural } from '../../lib/format';
import { editorHref, placeWords } from '../../lib/links';
import { hasEnded, statusOf } from '../../lib/status';
import { ActionButton } from '../../ui/actions';
import { SKIP_EFFECT } from '../../ui/RemedyButton';
import { StepApproval } from '../approvals/RunApprovals';
import { blocksSuccessors } from '../instance/estimate';
import { LatestRun } from '../run/LatestRun';
import { useNewerVersion } from '../run/queries';
import type { StepView } from '../run/resolve';
import { restart } from '../run/restart';
import { RestartWithParams } from '../run/RestartWithParams';
import { localScript } from './localScript';

const ENDINGS = { Skip: 'skip', Kill: 'kill', Stop: 'stop' } as const;

export function StepActions({ params, ...view }: StepView & { params: Params }) {
  const { place, run, step } = view;
  const id = step.step_id;
  const version = useNewerVersion(view);
  if (view.superseded)
    return (
      <div className="acts">
        <LatestRun place={place} />
      </div>
    );
  if (step.status === 'NOT_CREATED') return null;

  const route = latestStepPath(run, id);
  const open = !hasEnded(step.status);
  const failed = blocksSuccessors(step) || statusOf(step.status).kind === 'fail';
  const runnable = step.type === 'Shell' && (params.script ?? params.command)?.evaluated_result;
  const restartable = blocksSuccessors(step) || hasEnded(run.status);
  const iterations = step.foreach?.counts.IN_PROGRESS;
  const end = (verb: keyof typeof ENDINGS, effect: string) => {
    const action = ENDINGS[verb];
    return (
      <ActionButton
        requires={['run', `workflow:${place.workflow}`]}
        label={`${verb}…`}
        shortcut
        cli={cli(action, run.workflow_id, run.workflow_instance_id, id)}
        confirm={{
          title: `${verb} ${id}?`,
          text: iterations
            ? `${effect} This ends ${plural(iterations, 'running iteration')}.`
            : effect,
          verb,
        }}
        run={() =>
          request('PUT', `${route}/actions/${action}`, { query: { blocking: false } }).then(
            () => `${id} is being ${action === 'skip' ? 'skipped' : 'stopped'}`,
          )
        }
      />
    );
  };
  const again = (chosen?: number) => {
    const main = failed && chosen === version;
    return (
      <ActionButton
        requires={['run', `workflow:${place.workflow}`]}
        label={
          (failed ? 'Retry' : 'Run again') +
          (chosen ? ` with version ${chosen}` : '') +
          (failed ? '' : '…')
        }
        confirm={
          failed
            ? undefined
            : {
                title: `Run ${id} again?`,
                text: 'All steps downstream of it run again too, including those that have succeeded.',
                verb: 'Run again',
              }
        }
        className={main ? 'primary' : ''}
        shortcut={!main || 'r'}
        cli={cli('restart', ...placeWords(place), chosen && '--version', chosen)}
        run={() => restart(route, place, { version: chosen })}
      />
    );
  };
  return (
    <div className="acts">
      {failed && (
        <a className="btn quiet" href={editorHref(place.workflow)}>
          Edit
        </a>
      )}
      {!!runnable && (
        <button
          className="btn"
          onClick={() => download(`${id}-${place.instance}.sh`, localScript(params))}
        >
          Download as script
        </button>
      )}
      {(open || blocksSuccessors(step)) && end('Skip', SKIP_EFFECT)}
      {open && end('Kill', 'The step fails, and its failure mode applies.')}
      {open && end('Stop', 'The step is stopped, and its downstream steps do not start.')}
      {step.status === 'RUNNING' && step.type === 'Approval' && (
        <StepApproval workflow={place.workflow} run={run} step={id} />
      )}
      {restartable && (
        <RestartWithParams route={route} place={place} params={params} target="step" />
      )}
      {restartable && again()}
      {version && again(version)}
    </div>
  );
}
