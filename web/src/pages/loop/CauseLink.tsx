import { useApi } from '../../api/queries';
import { stepPath } from '../../api/routes';
import type { FailureGroup } from '../../api/types';
import { below, type Place } from '../../lib/links';
import { hrefOf } from './iteration';

/** Links to the step that failed in a sample of a cause, also if that step is in an inner loop. */
export function CauseLink({ loop, cause }: { loop: Place; cause: FailureGroup }) {
  const [sample] = cause.samples;
  const innerLoop = sample?.step_id !== cause.step_id && sample?.step_id;
  const groups = useApi(
    !!innerLoop &&
      `${stepPath({ ...sample, workflow_run_id: sample.workflow_run_id ?? 1 }, innerLoop)}/failures`,
    { live: false },
  ).data?.groups.filter(({ step_id }) => step_id === cause.step_id);
  const inner = groups?.find(({ example }) => example === cause.example) ?? groups?.[0];
  if (innerLoop && inner)
    return <CauseLink loop={below(loop, sample.name, innerLoop)} cause={inner} />;
  return (
    <a href={hrefOf(loop, sample)}>
      <code>{cause.step_id}</code>
    </a>
  );
}
