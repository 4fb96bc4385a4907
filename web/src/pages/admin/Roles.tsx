import { useState } from 'react';
import { useDenial } from '../../api/permissions';
import type { Role } from '../../api/types';
import { useDebounced } from '../../lib/hooks';
import { SCOPE } from '../../lib/scope';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { Button } from '../../ui/actions';
import { SelectField, TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { useSearchPage } from '../../ui/Pager';
import { Time } from '../../ui/Time';
import { grant, RevokeButton, RoleField, SubjectFields } from './grants';
import { Intro, RecordList } from './parts';

const SCOPES: [string, string][] = [
  ['project', 'Project'],
  ['namespace', 'Namespace'],
  ['workflow', 'Workflow'],
  ['signal', 'Signal'],
  ['secret', 'Secret'],
  ['connection', 'Connection'],
  ['step-type', 'Step type'],
  ['metrics', 'Metrics'],
  ['cluster', 'Cluster'],
];

function GrantForm({ onClose }: { onClose: () => void }) {
  const [subject, setSubject] = useState('user:');
  const [role, setRole] = useState<Role>('view');
  const [scopeKind, setScopeKind] = useState('project');
  const [scopeName, setScopeName] = useState(SCOPE.project);
  const isNamed = !['metrics', 'cluster'].includes(scopeKind);
  const scope = isNamed ? `${scopeKind}:${scopeName.trim()}` : scopeKind;
  const settledScope = useDebounced(scope);
  const denial = useDenial(!settledScope.endsWith(':') && ['admin', settledScope]);
  const save = () => grant(subject, role, scope);
  return (
    <FormDialog title="Grant a role" verb="Grant" denial={denial} save={save} onClose={onClose}>
      <SubjectFields value={subject} onChange={setSubject} />
      <RoleField value={role} onChange={setRole} />
      <div className="two">
        <SelectField label="Scope" options={SCOPES} value={scopeKind} onChange={setScopeKind} />
        {isNamed && (
          <TextField
            label={scopeKind === 'namespace' ? 'Prefix' : 'Name'}
            placeholder={scopeKind === 'namespace' ? 'sales.' : undefined}
            required
            value={scopeName}
            onChange={setScopeName}
          />
        )}
      </div>
    </FormDialog>
  );
}

export function Roles() {
  const { subject, scope, after } = useUrlQuery();
  const query = useSearchPage('/grants', { subject, scope, cursor: after });
  const [isGranting, setGranting] = useState(false);
  const filterLink = (name: string, value: string) => (
    <a href={hrefWith({ [name]: value, after: '' })}>{value}</a>
  );
  return (
    <>
      <Intro text="A grant gives a user or group a role on a scope. You see your own grants and those that you can revoke.">
        {(subject ?? scope) && (
          <a className="btn" href="/admin/roles">
            Show all
          </a>
        )}
        <Button className="primary" onClick={() => setGranting(true)}>
          Grant a role
        </Button>
      </Intro>
      <RecordList
        label="Grants"
        query={query}
        empty="No grants"
        rowKey={(grant) => `${grant.subject} ${grant.scope}`}
        columns={{
          Subject: (grant) => <b className="strong">{filterLink('subject', grant.subject)}</b>,
          Role: (grant) => grant.role,
          Scope: (grant) => filterLink('scope', grant.scope),
          Granted: (grant) => (
            <span className="soft">
              <Time at={grant.create_time} /> by {grant.author}
            </span>
          ),
        }}
        actions={(row) => <RevokeButton {...row} />}
      />
      {isGranting && <GrantForm onClose={() => setGranting(false)} />}
    </>
  );
}
