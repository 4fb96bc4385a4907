import { useApi } from '../../api/queries';
import type { RunRef } from '../../api/types';
import { count } from '../../lib/format';
import { runHref } from '../../lib/links';
import { AnswerButtons } from './AnswerButtons';
import { approvalKey } from './approvalKey';

const SHOWN_MAX = 4;

/** The open approvals of a run and of its loops. `workflow` is the root workflow. */
function useApprovals(workflow: string, run: RunRef) {
  const page = useApi('/approvals', {
    query: { workflow, first: 200 },
    live: workflow,
    everyMs: 5000,
  }).data;
  const isRun = (id: string, instance: number) =>
    id === run.workflow_id && instance === run.workflow_instance_id;
  return (page?.elements ?? []).filter(
    (approval) =>
      isRun(approval.workflow_id, approval.workflow_instance_id) ||
      isRun(approval.root_workflow_id, approval.root_instance_id),
  );
}

export function RunApprovals({ workflow, run }: { workflow: string; run: RunRef }) {
  const approvals = useApprovals(workflow, run);
  return (
    <>
      {approvals.slice(0, SHOWN_MAX).map((approval) => (
        <div key={approvalKey(approval)} className="why" role="note">
          <i className="g wait" />
          <p className="grow">
            <a className="strong" href={runHref(approval, approval.step_id)}>
              {approval.step_id}
            </a>{' '}
            is waiting for approval: {approval.prompt}
          </p>
          <AnswerButtons approval={approval} />
        </div>
      ))}
      {approvals.length > SHOWN_MAX && (
        <p className="note">And {count(approvals.length - SHOWN_MAX)} more to approve.</p>
      )}
    </>
  );
}

export function StepApproval(props: { workflow: string; run: RunRef; step: string }) {
  const { workflow, run, step } = props;
  const approval = useApprovals(workflow, run).find(
    ({ workflow_id, step_id }) => workflow_id === run.workflow_id && step_id === step,
  );
  return approval && <AnswerButtons approval={approval} />;
}
