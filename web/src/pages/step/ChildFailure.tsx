import { useApi } from '../../api/queries';
import { runPath } from '../../api/routes';
import type { StepProgress } from '../../api/types';
import { placeHref } from '../../lib/links';
import { failureOf } from '../../lib/steps';
import { hasFailures } from '../instance/estimate';

/** The step that failed in a subworkflow, or in a subworkflow of that one. */
export function ChildFailure({ child }: { child: NonNullable<StepProgress['subworkflow']> }) {
  const { workflow_id, instance_id, run_id } = child;
  const route = runPath({
    workflow_id,
    workflow_instance_id: instance_id,
    workflow_run_id: run_id,
  });
  const step = useApi(`${route}/progress`).data?.steps.find(hasFailures);
  if (!step) return null;
  if (step.subworkflow) return <ChildFailure child={step.subworkflow} />;
  const place = { workflow: workflow_id, instance: instance_id, run: run_id, path: [step.step_id] };
  return (
    <p>
      <a className="link" href={placeHref(place)}>
        {workflow_id}/{instance_id}/{step.step_id}
      </a>
      : {failureOf(step).cause ?? step.message ?? 'Failed'}
    </p>
  );
}
