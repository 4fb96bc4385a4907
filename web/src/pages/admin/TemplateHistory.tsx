import { useState } from 'react';
import { request } from '../../api/client';
import { useDenial } from '../../api/permissions';
import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import type { JobTemplate } from '../../api/types';
import { moment } from '../../lib/format';
import { nameOf } from '../../lib/users';
import { SelectField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { Loaded } from '../../ui/states';
import { toYaml } from '../editor/documents';

/** Shows the revisions of a template, and restores the selected one. */
export function TemplateHistory({ of, onClose }: { of: JobTemplate; onClose: () => void }) {
  const { job_type: name, version } = of.definition;
  const query = useApi(`/job-templates/${segment(name)}/revisions`, {
    query: { version },
    live: false,
  });
  const denial = useDenial(['admin', 'cluster']);
  const [chosen, choose] = useState('');
  const revisions = query.data?.elements ?? [];
  const shown = revisions.find(({ revision }) => String(revision) === chosen) ?? revisions[0];
  async function restore() {
    if (!shown) return undefined;
    const { warnings = [] } = await request(
      'POST',
      `/job-templates/${segment(name)}/actions/rollback`,
      {
        query: { version, revision: shown.revision, expected_version: of.metadata.create_time },
      },
    );
    return [`Restored revision ${shown.revision} of ${name}`, ...warnings].join('; ');
  }
  return (
    <FormDialog
      title={`History of ${name}`}
      className="wide"
      verb="Restore"
      denial={denial}
      disabled={!shown || shown.is_current}
      save={restore}
      onClose={onClose}
    >
      <Loaded query={query}>
        {() => (
          <>
            <SelectField
              label="Revision"
              options={revisions.map(({ revision, is_current, metadata }) => [
                String(revision),
                `${revision}${is_current ? ' (current)' : ''}: ${moment(metadata.create_time ?? 0)} by ${nameOf(metadata.version_author)}`,
              ])}
              value={String(shown?.revision)}
              onChange={choose}
            />
            <textarea
              className="field mono"
              aria-label="Definition"
              rows={14}
              readOnly
              value={toYaml(shown?.definition ?? {})}
            />
          </>
        )}
      </Loaded>
    </FormDialog>
  );
}
