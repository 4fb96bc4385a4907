import type { RunRef } from '../../api/types';

export interface ApprovalInput {
  name: string;
  type: 'string' | 'integer' | 'number' | 'boolean';
  description?: string;
  default?: unknown;
  choices?: unknown[];
}

export interface Approval extends RunRef {
  step_id: string;
  step_attempt_id: number;
  root_workflow_id: string;
  root_instance_id: number;
  prompt: string;
  approvers: string[];
  inputs: ApprovalInput[];
  on_timeout: 'approve' | 'reject';
  create_time: number;
  expire_time?: number;
  can_answer: boolean;
}

export const approvalKey = (approval: Approval) =>
  `${approval.workflow_id}/${approval.workflow_instance_id}/${approval.step_id}/${approval.step_attempt_id}`;
