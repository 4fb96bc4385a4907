/**
 * Rewords the texts that the API must keep because they match Maestro's. For display only: decide
 * by `reason`, never by these.
 */
const REWRITES: [RegExp, string][] = [
  [/^400 BAD_REQUEST "Validation failure"$/, 'The request is invalid.'],
  [/^Validation failed for argument .*/s, 'The request is invalid.'],
  [/Exception during dry run validation for workflow \S+ Error=\[(.*)\]$/s, '$1'],
  // The form for connections has no lines.
  [/^line 1, column \d+: connection\./, ''],
  [/\b(BAD_REQUEST|INTERNAL_ERROR) - /g, ''],
  [/Expression evaluation throws an exception, /g, ''],
  [/^(([a-z]+\.)*(\w+Exception|Maestro\w+Error)(: |$))+/, ''],
  [/ for expr=\[/g, ' in the expression ['],
  [/^marked as INTERNALLY_FAILED$/, 'The step could not be evaluated'],
  [/^Failed to (\w+) (\w+) step runtime with an error$/, 'The $2 step failed to $1'],
  [/^User \[(.*?)\] take action \[(\w+)\] on the step( due to reason)?/, '$1 requested $2'],
  [/^User \[(.*?)\] take an action to (\w+) .*/, '$1 requested $2'],
  [/^Retrying task in \[(.*)\]$/, 'Retrying in $1'],
  [/^Step instance is timed out\.$/, 'The step timed out.'],
  [/^Workflow instance is dequeued\.$/, 'The run left the queue.'],
  [/^The step is still waiting for tag permit$/, 'Waiting for tag permits'],
  [/^No tags associated with the step, .*/, 'The step needs no permits'],
  [
    /^Step is in \w+ status because its subworkflow instance is in (\w+) status$/,
    'The subworkflow finished as $1',
  ],
  [
    /^Step is failed but marked as COMPLETED_WITH_ERROR .*/,
    'The step failed, but its failure mode is IGNORE_FAILURE.',
  ],
  [
    /^Step condition is unsatisfied .*/,
    'The step was skipped because no upstream step selected it.',
  ],
  [/^Step is paused for workflowId: .*/, 'The step is paused at a breakpoint.'],
  [
    /^Foreach step will be failed after .*/,
    'An iteration failed. The loop fails when the running iterations have finished.',
  ],
];

export const plain = (text: string) =>
  REWRITES.reduce((out, [pattern, replacement]) => out.replace(pattern, replacement), text);

/** Several errors, without those that held nothing but an exception name. */
export const plainErrors = (errors: string[] = []) => [
  ...new Set(errors.map(plain).filter(Boolean)),
];

/** A sentence for the errors whose text is Maestro's, made from their reason and fields. */
export function describeProblem(reason?: string, fields: Record<string, string | number> = {}) {
  const { workflow_id: id, instance_id: instance, run_id: run, step_id: step, version } = fields;
  if (reason === 'route_not_found') return 'The server does not support this request.';
  if (id === undefined) return undefined;
  if (reason === 'workflow_not_found') return `Workflow ${id} does not exist.`;
  if (reason === 'version_not_found') return `Workflow ${id} has no version "${version}".`;
  if (instance === undefined) return undefined;
  if (reason === 'instance_not_found') return `Workflow ${id} has no instance ${instance}.`;
  if (reason === 'run_not_found') return `Run ${id}/${instance}.${run} does not exist.`;
  if (reason === 'step_not_found')
    return `Step ${step} does not exist in ${id}/${instance}, or has not started.`;
  return undefined;
}
