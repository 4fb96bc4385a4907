import './step.css';
import { useApi, useLastRead } from '../../api/queries';
import { attemptPath, stepPath } from '../../api/routes';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { plural } from '../../lib/format';
import { placeCrumbs, placeHref, placeWords } from '../../lib/links';
import { hasEnded, shownStepStatus, statusOf } from '../../lib/status';
import { runsProcess, typeWord } from '../../lib/steps';
import { useUrlQuery } from '../../lib/url';
import { Empty, Loaded } from '../../ui/states';
import { Status } from '../../ui/status';
import { StepResults } from '../results/StepResults';
import { paramsOf } from '../run/ParamList';
import { lastAttemptPath, useAtState, useDetails } from '../run/queries';
import type { StepView } from '../run/resolve';
import { RunWarnings } from '../run/RunWarnings';
import { Why } from '../run/Why';
import { Attempts, Events, Facts, Traceback } from './attempt';
import { Failure } from './Failure';
import { Log } from './Log';
import { StepActions } from './StepActions';

/** The last attempt and the one that the URL chooses. A restart may have kept them from before. */
function useAttempts({ run, step }: StepView, number?: string) {
  const route = lastAttemptPath(run, step);
  const last = useAtState(step.status !== 'NOT_CREATED' && route, step.status);
  const chosen = useAtState(
    !!number && !!last.data && attemptPath(last.data, step.step_id, number),
    step.status,
  );
  return { last: last.data, shown: number && last.data ? chosen : last };
}

export default function StepPage(view: StepView) {
  const { place, run, step, loop } = view;
  const { attempt: number, stream, q } = useUrlQuery();
  const { last, shown } = useAttempts(view, number);
  const params = { ...paramsOf(useDetails(view).data), ...shown.data?.params };
  const { kind } = statusOf(step.status, 'step');
  const hasLog = runsProcess(step.type) || /^worker$/i.test(step.type) || !!last?.process;
  const explained = kind !== 'ok' && kind !== 'fail' && !(hasLog && step.status === 'RUNNING');
  const why = useApi(explained && `${stepPath(run, step.step_id)}/why`, {
    live: place.workflow,
    everyMs: !hasEnded(run.status) && 5000,
  });
  useLastRead(`${stepPath(run, step.step_id)}/why`, hasEnded(run.status));
  const words = placeWords(place);
  const logFlags = [
    !!place.run && last && `--run=${last.workflow_run_id}`,
    number && `--attempt=${number}`,
    (stream === 'stdout' || stream === 'stderr') && `--${stream}`,
    q && `--find=${q}`,
  ];
  const child = step.subworkflow;
  const results = hasLog && shown.data && (
    <StepResults key={shown.data.runtime_state.create_time} attempt={shown.data} />
  );
  // After a failure, the log matters more than the results.
  const resultsFirst = shown.data?.runtime_state.status === 'SUCCEEDED';
  return (
    <Page
      className="p-step tight"
      crumbs={placeCrumbs(place)}
      cli={hasLog ? cli('logs', ...words, ...logFlags) : cli('get', ...words)}
    >
      <div className="title">
        <h1>{step.step_id}</h1>
        <Status badge status={shownStepStatus(step)} of="step" />
        <span className="soft cut">
          {typeWord(step.type)}
          {loop?.step.foreach &&
            `, one of ${plural(loop.step.foreach.total, 'iteration')} of ${loop.step.step_id}`}
          {last && !step.attempt && `, from run ${last.workflow_run_id}`}
          {child && (
            <>
              :{' '}
              <a
                className="link"
                href={placeHref({
                  workflow: child.workflow_id,
                  instance: child.instance_id,
                  path: [],
                })}
              >
                {child.workflow_id}/{child.instance_id}
              </a>
            </>
          )}
        </span>
        <StepActions {...view} params={params} />
      </div>
      <RunWarnings {...view} />
      {kind === 'fail' && <Failure {...view} />}
      <Traceback attempt={shown.data} />
      {why.data?.reasons.map((reason, i) => (
        <Why
          key={i}
          reason={reason}
          run={run}
          place={{ ...place, path: place.path.slice(0, -1) }}
        />
      ))}
      {resultsFirst && results}
      {step.status === 'NOT_CREATED' ? (
        <Empty title="This step has not started">
          Its log, params and outputs appear here when it starts.
        </Empty>
      ) : (
        <Loaded query={shown}>
          {(attempt) => (
            <div className="cols">
              <section className="panel output" aria-label="Log">
                <Attempts shown={attempt} last={last ?? attempt} />
                {hasLog && attempt.runtime_state.start_time ? (
                  <Log key={attempt.runtime_state.create_time} attempt={attempt} />
                ) : (
                  <Events attempt={attempt} />
                )}
              </section>
              <Facts attempt={attempt} params={params} withEvents={hasLog} />
            </div>
          )}
        </Loaded>
      )}
      {!resultsFirst && results}
    </Page>
  );
}
