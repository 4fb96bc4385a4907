import { request } from '../../api/client';
import { instancePath, runPath } from '../../api/routes';
import { cli } from '../../lib/cli';
import { plural } from '../../lib/format';
import { editorHref, placeName, placeWords } from '../../lib/links';
import { hasEnded } from '../../lib/status';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { ActionButton } from '../../ui/actions';
import { LatestRun } from '../run/LatestRun';
import { paramsOf } from '../run/ParamList';
import { useDetails, useNewerVersion } from '../run/queries';
import type { RunView } from '../run/resolve';
import { restart } from '../run/restart';
import { RestartWithParams } from '../run/RestartWithParams';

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
  const name = placeName(place);
  const open = run.steps.filter((step) => step.attempt && !hasEnded(step.status));
  const iterations = open.reduce((sum, step) => sum + (step.foreach?.counts.IN_PROGRESS ?? 0), 0);
  const touched =
    plural(open.length, 'step') + (iterations ? ` and ${plural(iterations, 'iteration')}` : '');
  const text = run.start_time
    ? `This stops ${touched} in progress. Successful steps are kept for a restart.`
    : 'The run is removed from the queue before it starts.';
  return (
    <ActionButton
      requires={['run', `workflow:${place.workflow}`]}
      label="Stop…"
      shortcut
      cli={cli('stop', run.workflow_id, run.workflow_instance_id)}
      confirm={{ title: `Stop ${name}?`, text, verb: 'Stop' }}
      run={() =>
        request('PUT', `${runPath(run)}/actions/stop`).then(() => `${name} is being stopped`)
      }
    />
  );
}

function Restarts(view: RunView) {
  const { place, run } = view;
  const version = useNewerVersion(view);
  const details = useDetails(view).data;
  const route = instancePath(run);
  const words = ['restart', ...placeWords(place)];
  const newer = version ? ['--version', version] : [];
  const label = run.status === 'STOPPED' ? 'Restart the rest' : 'Restart failures';
  const all = (
    <>
      {!view.loop && (
        <RestartWithParams
          route={route}
          place={place}
          params={paramsOf(details)}
          target={run.status === 'SUCCEEDED' ? 'successful run' : 'unfinished run'}
        />
      )}
      <ActionButton
        requires={['run', `workflow:${place.workflow}`]}
        label="Restart all…"
        shortcut
        cli={cli(...words, '--from-beginning', ...newer)}
        confirm={{
          title: `Run all of ${placeName(place)} again?`,
          text: `This repeats ${plural(run.steps.length, 'step')}${version ? ` with version ${version}` : ''}, including the successful ones.`,
          verb: 'Restart all',
        }}
        run={() => restart(route, place, { restart_policy: 'RESTART_FROM_BEGINNING', version })}
      />
    </>
  );
  if (run.status === 'SUCCEEDED') return all;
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
        run={() => restart(route, place)}
      />
      {version && (
        <ActionButton
          requires={['run', `workflow:${place.workflow}`]}
          label={`${label} with version ${version}`}
          className="primary"
          shortcut="r"
          cli={cli(...words, ...newer)}
          run={() => restart(route, place, { version })}
        />
      )}
    </>
  );
}
