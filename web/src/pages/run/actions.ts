// The actions on a run and its steps. Each names the run and attempt that the page showed.
import { request } from '../../api/client';
import { instancePath, latestStepPath, stepPath } from '../../api/routes';
import type { IterationRestartResponse, Params, RunPolicy, RunRef } from '../../api/types';
import { plural } from '../../lib/format';
import { placeHref, placeName } from '../../lib/links';
import { currentQuery, navigate } from '../../lib/url';
import type { RunAction, Shown } from '../../ui/plan/RunActionDialog';
import type { StepView } from './resolve';

type Target = Pick<StepView, 'place' | 'inPanel'> & { run: RunRef };
type StepTarget = Pick<StepView, 'place' | 'run' | 'step'>;

const shownBy = (target: Target | StepTarget): Shown => ({
  expected_run_id: target.run.workflow_run_id,
  expected_attempt_id: ('step' in target && target.step.attempt) || undefined,
});

export function latestHref({ place, inPanel }: Target) {
  const query = inPanel && { ...currentQuery(), attempt: null, at: null };
  return placeHref({ ...(inPanel ?? place), run: undefined }, query);
}

export interface RestartOptions {
  verb?: string;
  version?: number;
  restart_policy?: RunPolicy;
  params?: Params;
}

/** Restarts an instance or a step, and goes to its latest run. */
export function restartAction(
  target: Target | StepTarget,
  { verb = 'Restart', version, restart_policy = 'RESTART_FROM_INCOMPLETE', params }: RestartOptions,
): RunAction {
  const name = placeName(target.place);
  return {
    title: `Restart ${name}${restart_policy === 'RESTART_FROM_BEGINNING' ? ' from the beginning' : ''}?`,
    verb,
    version,
    shown: shownBy(target),
    send: (options, restart) =>
      'step' in target
        ? request('POST', `${latestStepPath(target.run, target.step.step_id)}/actions/restart`, {
            ...options,
            query: { ...options.query, any_state: true, validate: true },
            body: { ...restart, restart_policy, step_run_params: params },
          })
        : request('POST', `${instancePath(target.run)}/actions/restart`, {
            ...options,
            query: { ...options.query, validate: true },
            body: { ...restart, restart_policy, run_params: params },
          }),
    done() {
      navigate(latestHref(target));
      return `Restarted ${name}`;
    },
  };
}

/** Restarts the failed iterations of a loop, or those with one cause. */
export function retryIterationsAction(
  loop: StepTarget,
  { cause, version, onDone }: { cause?: string; version?: number; onDone: () => void },
): RunAction {
  const { run, step } = loop;
  return {
    title: `Restart failed iterations of ${placeName(loop.place)}?`,
    verb: 'Restart',
    version,
    shown: shownBy(loop),
    send(options, restart) {
      // The preconditions say which run is meant. A new plan is for the latest one.
      const route = stepPath({ ...run, workflow_run_id: 'latest' }, step.step_id);
      // The route takes no request ID. The plan keeps a repeated request from being applied.
      return request('POST', `${route}/actions/restart`, {
        ...options,
        body: { version: restart.version, keep: restart.keep, cause },
      });
    },
    done(response) {
      onDone();
      return `${plural((response as IterationRestartResponse).restarted, 'iteration')} restarted`;
    },
  };
}

export const stopRunAction = (target: Target): RunAction => ({
  title: `Stop ${placeName(target.place)}?`,
  verb: 'Stop',
  shown: shownBy(target),
  send: (options) => request('PUT', `${instancePath(target.run)}/actions/stop`, options),
  done: () => `${placeName(target.place)} is being stopped`,
});

export const STEP_ENDINGS = { Skip: 'skip', Kill: 'kill', Stop: 'stop' } as const;

export function endStepAction(target: StepTarget, verb: keyof typeof STEP_ENDINGS): RunAction {
  const id = target.step.step_id;
  return {
    title: `${verb} ${placeName(target.place)}?`,
    verb,
    shown: shownBy(target),
    send: ({ query, signal }) =>
      request('PUT', `${latestStepPath(target.run, id)}/actions/${STEP_ENDINGS[verb]}`, {
        query: { ...query, blocking: false, ...(verb === 'Skip' && { any_state: true }) },
        signal,
      }),
    done: () => `${id} is being ${verb === 'Skip' ? 'skipped' : 'stopped'}`,
  };
}
