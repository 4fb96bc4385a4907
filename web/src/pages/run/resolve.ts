import { get } from '../../api/client';
import { runPath, stepPath, type RunPath } from '../../api/routes';
import type { Iteration, Progress, StepProgress } from '../../api/types';
import { JOBS, runAt, type Place } from '../../lib/links';

/** What a place stands for. */
export interface RunView {
  place: Place;
  /** The innermost run: the instance's, or that of the last iteration in the path. */
  run: Progress;
  /** The loop around `run`, if that is an iteration. */
  loop?: { run: Progress; step: StepProgress; iteration: Iteration };
  /** A restart has made a later run. Actions would hit that one, so none is offered. */
  superseded: boolean;
  /** `run` holds one call of a dynamic step. */
  isCall?: boolean;
}

export interface StepView extends RunView {
  step: StepProgress;
  /** The step is shown beside the graph. Its actions stay there, and the keys belong to the run. */
  inPanel?: boolean;
}

export const isInline = ({ workflow }: Pick<Place, 'workflow'>) =>
  /^maestro_(foreach|while)_/.test(workflow);

/** The server names an iteration by an inline id; people know it by the way down to it. */
async function fromTop(place: Place): Promise<Place> {
  if (!isInline(place)) return place;
  const latest = await get(runPath(runAt({ ...place, run: undefined })));
  const isEarlier = !!place.run && place.run !== latest.workflow_run_id;
  const { initiator } = isEarlier ? await get(runPath(runAt(place))) : latest;
  const ancestors = initiator?.ancestors ?? [];
  const way = ancestors.slice(
    ancestors.findLastIndex(({ workflow_id = '' }) => !isInline({ workflow: workflow_id })),
  );
  const { workflow_id: workflow, instance_id: instance, run_id } = way[0] ?? {};
  if (!workflow || !instance) return place;
  const down = way.flatMap(({ instance_id, step_id = '' }) => [String(instance_id), step_id]);
  const path = [...down.slice(1), String(place.instance), ...place.path];
  return { workflow, instance, run: isEarlier ? run_id : undefined, path };
}

/** Follows the path of a place down through its loops. */
export async function resolve(named: Place, signal: AbortSignal): Promise<RunView | StepView> {
  let place = await fromTop(named);
  const progress = (route: RunPath) => get(`${route}/progress`, {}, signal);
  let run = await progress(runPath(runAt({ ...place, run: undefined })));
  if (run.renamed_to || run.workflow_id !== place.workflow)
    place = { ...place, workflow: run.workflow_id, renamedTo: run.renamed_to };
  const superseded = !!place.run && place.run !== run.workflow_run_id;
  if (superseded) run = await progress(runPath(runAt(place)));
  let loop: RunView['loop'];
  for (let i = 0; i < place.path.length; i += 2) {
    const [id, where] = place.path.slice(i);
    const step = run.steps.find(({ step_id }) => step_id === id);
    if (id?.includes('#'))
      return (await import('./resolveCall')).resolveCall({ place, run, superseded }, id, signal);
    if (step?.dynamic && isInline(named)) {
      const { resolveInlineCall } = await import('./resolveCall');
      return resolveInlineCall({ place, run, superseded }, named.workflow, signal);
    }
    if (!step) throw new Error(`This run has no step ${id}.`);
    if (where === undefined) return { place, run, loop, step, superseded };
    if (step.template) {
      // The server names the jobs as iteration 1, and `call/job` does not name them at all.
      const rest = place.path.slice(where === JOBS || where === '1' ? i + 2 : i + 1);
      place = { ...place, path: [...place.path.slice(0, i + 1), JOBS, ...rest] };
    }
    const found = await get(
      `${stepPath(run, step.step_id)}/iterations`,
      { where: step.template ? '1' : where, first: 1 },
      signal,
    );
    const [iteration] = found.elements;
    if (!iteration) throw new Error(`The loop ${id} has no iteration ${where}.`);
    if (!iteration.workflow_run_id) throw new Error(`The iteration ${where} has not started.`);
    loop = { run, step, iteration };
    run = await progress(runPath({ ...iteration, workflow_run_id: iteration.workflow_run_id }));
  }
  return { place, run, loop, superseded };
}
