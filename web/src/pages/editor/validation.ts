import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { newRequestId, path, request } from '../../api/client';
import type { RunRef, Workflow } from '../../api/types';
import { useDebounced } from '../../lib/hooks';
import { plain } from '../../lib/plain';

export interface Sentence {
  line: number | null;
  column: number | null;
  message: string;
  path?: string;
  suggestion?: string;
}
export interface Finding extends Sentence {
  severity: 'error' | 'warning';
}

export interface Validation {
  /** The text that was checked. */
  text: string;
  valid: boolean;
  errors: Sentence[];
  hints: Sentence[];
  definition: { workflow: Workflow } | null;
  base_version_id: number | null;
  unchanged: boolean;
  changes: { kind: string; path: string; before: string; after: string }[];
  warnings: string[];
}

export async function validate(text: string, signal?: AbortSignal): Promise<Validation> {
  const options = { query: { details: true }, body: text || '\n', signal };
  return {
    ...(await request<Validation>('PUT', '/workflows/actions/validate/yaml', options)),
    text,
  };
}

/** Asks the server about a text whenever typing pauses. */
export function useValidation(text: string) {
  const settled = useDebounced(text, 300);
  return useQuery({
    queryKey: ['validate', settled],
    queryFn: ({ signal }) => validate(settled, signal),
    placeholderData: keepPreviousData,
    gcTime: 0,
    meta: { live: false },
  });
}

/** With only the last key of its path, since its line is shown. */
export const plainMessage = ({ message, path: keys }: Sentence) =>
  keys ? `${keys.split('.').at(-1)}: ${message}` : plain(message);

export const findingsOf = ({ errors, hints }: Validation): Finding[] => [
  ...errors.map((each) => ({ ...each, severity: 'error' as const })),
  ...hints.map((each) => ({ ...each, severity: 'warning' as const })),
];

/** The word that a finding points at. The server counts columns in characters. */
export function rangeOf(text: string, { line, column }: Sentence) {
  const lines = text.split('\n').slice(0, line ?? 1);
  const last = [...(lines.pop() ?? '')].slice(0, (column ?? 1) - 1).join('');
  const from = [...lines, last].join('\n').length;
  return {
    from,
    to: from + (/^("[^"\n]*"|'[^'\n]*'|[^\s:,\]}]*)/.exec(text.slice(from))?.[0].length ?? 0),
  };
}

/** The edit that a message proposes for the word it points at. */
export function fixOf(text: string, finding: Sentence) {
  const { from, to } = rangeOf(text, finding);
  const insert = finding.suggestion;
  if (!insert || !finding.line || from === to) return undefined;
  return { label: `Use ${insert}`, text: text.slice(0, from) + insert + text.slice(to) };
}

export interface Version {
  workflow_id: string;
  workflow_version_id: number;
}

/** With `always`, a version is stored even if only comments or formatting differ. */
export async function push(text: string, always = false) {
  const answer = await request<{ workflow_definition: { metadata: Version } }>(
    'POST',
    '/workflows/yaml',
    { query: { if_changed: !always }, body: text },
  );
  return answer.workflow_definition.metadata;
}

export const start = ({ workflow_id, workflow_version_id }: Version) =>
  request<RunRef>(
    'POST',
    path`/workflows/${workflow_id}/versions/${workflow_version_id}/actions/start`,
    { body: { initiator: { type: 'manual' }, request_id: newRequestId() } },
  );
