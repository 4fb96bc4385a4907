import { runPath } from '../../api/client';
import { useApi } from '../../api/queries';
import type { Progress, StepProgress } from '../../api/types';
import { placeHref } from '../../lib/links';
import { plain } from '../../lib/plain';
import { hasFailures } from '../instance/estimate';

/** The step that failed in a subworkflow, or in a subworkflow of that one. */
export function ChildFailure({ child }: { child: NonNullable<StepProgress['subworkflow']> }) {
  const { workflow_id, instance_id, run_id } = child;
  const route = runPath({
    workflow_id,
    workflow_instance_id: instance_id,
    workflow_run_id: run_id,
  });
  const step = useApi<Progress>(`${route}/progress`).data?.steps.find(hasFailures);
  if (!step) return null;
  if (step.subworkflow) return <ChildFailure child={step.subworkflow} />;
  const place = { workflow: workflow_id, instance: instance_id, run: run_id, path: [step.step_id] };
  return (
    <p>
      <a className="link" href={placeHref(place)}>
        {workflow_id}/{instance_id}/{step.step_id}
      </a>
      : {step.fields?.cause ?? plain(step.message ?? 'Failed')}
    </p>
  );
}
