import { Icon } from '../../frame/Icon';
import { useCommands } from '../../lib/commands';
import { duration, plural } from '../../lib/format';
import { below, JOBS, placeHref } from '../../lib/links';
import { conditionsOf, isGenerated } from '../../lib/outline';
import { shownStepStatus } from '../../lib/status';
import { hasStartedBody, isLoop, typeWord } from '../../lib/steps';
import { hrefWith, keyIn, setQuery, useUrlQuery } from '../../lib/url';
import { Description } from '../../ui/Description';
import { Empty, Loaded } from '../../ui/states';
import { Status } from '../../ui/status';
import { TypeIcon } from '../../ui/TypeIcon';
import { StepFact } from '../instance/StepFact';
import { StepResults, useStepResults } from '../results/StepResults';
import type { StepView } from '../run/resolve';
import { Why } from '../run/Why';
import { Facts, Output, Traceback } from './attempt';
import { Failure } from './Failure';
import { StepActions } from './StepActions';
import { useStep } from './useStep';

/** Opens the panel for a step, or closes it. The attempt and log position belong to the former step. */
export const panelQuery = (node?: string) => ({
  node,
  attempt: null,
  from: null,
  stream: null,
  q: null,
  ...(!node && { pane: null, only: null }),
});

interface Props {
  view: StepView;
  /** The page already says why the step waits. */
  isExplained: boolean;
  canClose: boolean;
}

function close() {
  document.querySelector<HTMLElement>('.node[aria-current]')?.focus();
  setQuery(panelQuery());
}

/** A link to the iterations of a loop, or to the run of a subworkflow. */
function Children({ place, run, step, superseded }: StepView) {
  const child = step.subworkflow;
  if (child) {
    const { workflow_id: workflow, instance_id: instance } = child;
    return (
      <a
        className="btn"
        href={placeHref({
          workflow,
          instance,
          run: superseded ? child.run_id : undefined,
          path: [],
        })}
      >
        Open {workflow}/{instance}
      </a>
    );
  }
  if (step.template)
    return (
      hasStartedBody(step) && (
        <div className="iterations row">
          <a className="btn" href={placeHref(below(place, JOBS))}>
            Open the jobs
          </a>
        </div>
      )
    );
  if (!isLoop(step.type) || !step.start_time) return null;
  return (
    <div className="iterations row">
      <div className="grow">
        <StepFact run={run} step={step} />
      </div>
      <a className="btn" href={placeHref(place)}>
        Open {step.foreach ? plural(step.foreach.total, 'iteration') : 'iterations'}
      </a>
    </div>
  );
}

/** A step's log, values and actions, beside the graph of its run. */
export function StepPanel({ view, isExplained, canClose }: Props) {
  const { place, run, step } = view;
  const url = useUrlQuery();
  const { last, shown, hasLog, failed, params, reasons, title, description, steps } = useStep(view);
  const { hasResults } = useStepResults(hasLog ? shown.data : undefined);
  const panes: Record<string, string> = {
    log: hasLog ? 'Log' : 'Events',
    values: 'Values',
    ...(hasResults && { results: 'Results' }),
    ...(shown.data?.traceback && { traceback: 'Traceback' }),
  };
  const resultsFirst = hasResults && step.status === 'SUCCEEDED' && !url.attempt && !url.q;
  const pane = keyIn(panes, url.pane) ?? (resultsFirst ? 'results' : 'log');
  const condition = conditionsOf(steps, isGenerated).get(step.step_id);
  const earlier = shown.data?.step_attempt_id === last?.step_attempt_id ? undefined : shown.data;
  const { start_time, end_time } = earlier?.runtime_state ?? step;
  useCommands([canClose && { label: 'Close the step panel', key: 'Escape', run: close }]);
  return (
    <section className="step-panel p-step" aria-label={`Step ${step.step_id}`}>
      <header className="row">
        <TypeIcon type={step.template ? 'template' : step.type} />
        <div className="grow">
          <h2>{title}</h2>
          <p className="note">
            {step.template ?? typeWord(step.type)}
            {earlier && ` · attempt ${earlier.step_attempt_id} of ${last?.step_attempt_id}`}
            {start_time && end_time && ` · ${duration(end_time - start_time)}`}
            {last && !step.attempt && ` · from run ${last.workflow_run_id}`}
            {condition && ` · ${condition}`}
          </p>
        </div>
        <Status
          badge
          status={earlier?.runtime_state.status ?? shownStepStatus(step)}
          of={earlier ? 'past' : 'step'}
        />
        <a
          className="btn quiet icon"
          aria-label="Open as a page"
          title="Open as a page"
          href={placeHref(place, { attempt: url.attempt })}
        >
          <Icon name="expand" />
        </a>
        {canClose && (
          <button className="btn quiet icon" aria-label="Close the panel" onClick={close}>
            <Icon name="close" />
          </button>
        )}
      </header>
      <div className="about">
        {description && <Description text={description} />}
        {failed && !earlier && <Failure {...view} />}
        {!isExplained &&
          reasons.map((reason, i) => (
            <Why
              key={i}
              reason={reason}
              run={run}
              place={{ ...place, path: place.path.slice(0, -1) }}
            />
          ))}
        <Children {...view} />
      </div>
      {step.status === 'NOT_CREATED' ? (
        <Empty title={run.end_time ? 'This step did not run' : 'This step has not started'} />
      ) : (
        <>
          <div className="tab-bar">
            <nav className="tabs" aria-label="Parts of the step">
              {Object.entries(panes).map(([name, label]) => (
                <a
                  key={name}
                  href={hrefWith({ pane: name })}
                  aria-current={name === pane || undefined}
                >
                  {label}
                </a>
              ))}
            </nav>
            {earlier || (url.attempt && shown.isError) ? (
              <div className="acts">
                <a className="btn" href={hrefWith({ attempt: null, from: null })}>
                  Last attempt
                </a>
              </div>
            ) : (
              <StepActions {...view} params={params} />
            )}
          </div>
          <Loaded query={shown}>
            {(attempt) => (
              <div className="pane" tabIndex={pane === 'log' ? undefined : 0}>
                {pane === 'log' && <Output attempt={attempt} last={last} hasLog={hasLog} />}
                {pane === 'values' && (
                  <Facts attempt={attempt} params={params} withEvents={hasLog} />
                )}
                {pane === 'results' && <StepResults attempt={attempt} />}
                {pane === 'traceback' && <Traceback attempt={attempt} />}
              </div>
            )}
          </Loaded>
        </>
      )}
    </section>
  );
}
