import type { PlannedStep, RunPlan } from '../../api/types';

const CHANGES = ['params_changed', 'definition_changed', 'files_changed'];
const UNAVOIDABLE = ['from_beginning', 'approval_required', 'not_started'];

const hasInnerWork = ({ status, iterations, child_run, calls }: PlannedStep) =>
  status !== 'SUCCEEDED' && !!(iterations ?? child_run ?? calls);

const hasFinishedWork = (step: PlannedStep) =>
  step.status === 'SUCCEEDED' || step.status === 'COMPLETED_WITH_ERROR' || hasInnerWork(step);

/** The steps whose work a restart may repeat because of a change, and those that are `kept`. */
export function keepableSteps(run: RunPlan | undefined, kept: string[]): string[] {
  if (!run) return kept;
  const hasChanges =
    (run.previous_version_id ?? run.workflow_version_id) !== run.workflow_version_id ||
    run.params.some(({ changed }) => changed) ||
    run.steps.some(({ reason }) => CHANGES.includes(reason));
  const isRepeated = (step: PlannedStep) =>
    hasChanges &&
    step.effect === 'RUN' &&
    !step.is_hidden &&
    step.step_type !== 'Approval' &&
    !UNAVOIDABLE.includes(step.reason) &&
    (step.reason !== 'requested' || hasInnerWork(step)) &&
    hasFinishedWork(step);
  const listed = run.steps
    .filter((step) => kept.includes(step.step_id) || isRepeated(step))
    .map(({ step_id }) => step_id);
  return [...new Set([...listed, ...kept])];
}
