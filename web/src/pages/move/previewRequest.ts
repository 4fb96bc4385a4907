import { parse } from 'yaml';
import type { PreviewRequest } from '../../api/types';
import type { WorkflowDraft } from '../new/useWorkflowDraft';
import { jobKeys, keysIn, textIn } from '../new/yamlPatch';

/** The job is read from the YAML, so that the preview includes the options without a field. */
export function previewRequestOf(draft: WorkflowDraft, mayUseTarget: boolean) {
  const document = keysIn(parse(draft.text, { intAsBigInt: true }));
  const job = jobKeys(keysIn(document.workflow));
  const longForms = Object.entries(draft.params).map(([name, { type, value, expression }]) => [
    name,
    { type, value, expression },
  ]);
  const { from, ...settings } = keysIn(job.copy);
  const { columns, rename, column_names, add_columns, null_values, new_columns } = settings;
  const to = keysIn(settings.to);
  const hasTarget = to.path || (to.connection && (to.table || to.spreadsheet) && settings.mode);
  const own =
    hasTarget && mayUseTarget
      ? settings
      : { columns, rename, column_names, add_columns, null_values, new_columns };
  const type = textIn(job.sub_type ?? job.type);
  const template = /^(copy)?$/i.test(type) ? undefined : type;
  const request: PreviewRequest = {
    from: keysIn(from ?? draft.job.inheritedSource),
    // A template may require its target. Otherwise, the target can still be incomplete.
    copy: template ? settings : own,
    template,
    bundle: textIn(job.bundle) || undefined,
    params: Object.fromEntries(longForms),
    job_params: job.params ? keysIn(job.params) : undefined,
  };
  return request;
}
