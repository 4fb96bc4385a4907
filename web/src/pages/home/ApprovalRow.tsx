import type { Approval } from '../../api/types';
import { runHref } from '../../lib/links';
import { Time } from '../../ui/Time';
import { AnswerButtons } from '../approvals/AnswerButtons';
import { AttentionRow } from './AttentionRow';

export function ApprovalRow({ approval, gone }: { approval: Approval; gone: boolean }) {
  return (
    <AttentionRow
      name={`${approval.renamed_to ?? approval.root_workflow_id}/${approval.root_instance_id}`}
      href={runHref(approval, approval.step_id)}
      verdict={['wait', 'Waiting for approval']}
      when={
        <>
          since <Time at={approval.create_time} />
        </>
      }
      actions={<AnswerButtons approval={approval} />}
      gone={gone}
    >
      <p className="cause" title={approval.prompt}>
        <code>{approval.step_id}</code>: {approval.prompt}
      </p>
    </AttentionRow>
  );
}
