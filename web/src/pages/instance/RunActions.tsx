import { cli } from '../../lib/cli';
import { editorHref, placeWords } from '../../lib/links';
import { hasEnded } from '../../lib/status';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { ActionButton } from '../../ui/actions';
import { reviewAction } from '../../ui/plan/RunActionDialog';
import { restartAction, stopRunAction, type RestartOptions } from '../run/actions';
import { LatestRun } from '../run/LatestRun';
import { paramsOf } from '../run/ParamList';
import { useDetails, useNewerVersion } from '../run/queries';
import type { RunView } from '../run/resolve';
import { RestartWithParams } from '../run/RestartWithParams';
import { blocksSuccessors } from './estimate';

export function RunActions(view: RunView) {
  const { compare } = useUrlQuery();
  const former = view.place.instance - 1;
  const Actions = hasEnded(view.run.status) ? Restarts : Stop;
  return (
    <div className="acts">
      {!view.loop && former > 0 && (
        <a className="btn quiet" href={hrefWith({ compare: compare ? null : former })}>
          {compare ? 'End comparison' : `Compare with ${former}`}
        </a>
      )}
      {view.superseded ? <LatestRun place={view.place} /> : <Actions {...view} />}
    </div>
  );
}

function Stop({ place, run }: RunView) {
  return (
    <ActionButton
      requires={['run', `workflow:${place.workflow}`]}
      label="Stop…"
      shortcut
      cli={cli('stop', run.workflow_id, run.workflow_instance_id)}
      run={() => reviewAction(stopRunAction({ place, run }))}
    />
  );
}

function Restarts(view: RunView) {
  const { place, run } = view;
  const version = useNewerVersion(view);
  const details = useDetails(view).data;
  const restart = (options: RestartOptions = {}) => reviewAction(restartAction(view, options));
  const words = ['restart', ...placeWords(place)];
  const newer = version ? ['--version', version] : [];
  const label = run.status === 'STOPPED' ? 'Restart the rest' : 'Restart failures';
  const all = (
    <>
      {!view.loop && <RestartWithParams view={view} params={paramsOf(details)} />}
      <ActionButton
        requires={['run', `workflow:${place.workflow}`]}
        label="Restart all…"
        shortcut
        cli={cli(...words, '--from-beginning', ...newer)}
        run={() =>
          restart({ verb: 'Restart all', restart_policy: 'RESTART_FROM_BEGINNING', version })
        }
      />
    </>
  );
  // With `result_from: leaves`, a run can succeed although a step has failed.
  if (run.status === 'SUCCEEDED' && !run.steps.some(blocksSuccessors)) return all;
  return (
    <>
      <a className="btn quiet" href={editorHref(place.workflow)}>
        Edit
      </a>
      {all}
      <ActionButton
        requires={['run', `workflow:${place.workflow}`]}
        label={label}
        className={version ? '' : 'primary'}
        shortcut={!!version || 'r'}
        cli={cli(...words)}
        run={() => restart()}
      />
      {version && (
        <ActionButton
          requires={['run', `workflow:${place.workflow}`]}
          label={`${label} with version ${version}`}
          className="primary"
          shortcut="r"
          cli={cli(...words, ...newer)}
          run={() => restart({ version })}
        />
      )}
    </>
  );
}
