import type { AttentionEntry } from '../../api/types';

export const concernKey = (entry: AttentionEntry) =>
  `${entry.kind} ${entry.subject ?? entry.source ?? entry.sink ?? entry.workflow_id} ${entry.kind === 'token' ? entry.message : entry.workflow_instance_id}`;
