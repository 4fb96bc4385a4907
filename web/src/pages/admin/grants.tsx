import { get, request } from '../../api/client';
import type { Result } from '../../api/routes';
import type { Role } from '../../api/types';
import { confirm } from '../../lib/feedback';
import { SelectField, TextField } from '../../ui/Field';
import { RemoveButton } from './parts';

const ROLES: [Role, string][] = [
  ['view', 'view: read'],
  ['run', 'run: also start and stop runs, use secrets'],
  ['edit', 'edit: also push and change'],
  ['admin', 'admin: also delete workflows, grant roles'],
];

const SUBJECTS: [string, string][] = [
  ['user:', 'A user'],
  ['group:', 'A group'],
  ['project:', 'A project or its account'],
  ['everyone', 'Everyone who is signed in'],
];

const NAME_FIELDS: Record<string, { label: string; placeholder?: string }> = {
  'user:': { label: 'User' },
  'group:': { label: 'Group' },
  'project:': { label: 'Project or account', placeholder: 'sales or sales/ci' },
};

interface ValueProps<T> {
  value: T;
  onChange: (value: T) => void;
}

/** Edits a subject such as `group:sales`. */
export function SubjectFields({ value, onChange }: ValueProps<string>) {
  const kind = value.replace(/:.*/, ':');
  const field = NAME_FIELDS[kind];
  return (
    <div className="two">
      <SelectField label="To" options={SUBJECTS} value={kind} onChange={onChange} />
      {field && (
        <TextField
          {...field}
          required
          value={value.slice(kind.length)}
          onChange={(name) => onChange(kind + name.trimStart())}
        />
      )}
    </div>
  );
}

export const RoleField = (props: ValueProps<Role>) => (
  <SelectField
    label="Role"
    help="It replaces the role that they have on the same scope."
    options={ROLES}
    {...props}
  />
);

/** Asks before it replaces another role. Returns the text of the toast, unless the user cancels. */
export async function grant(typedSubject: string, role: Role, scope: string) {
  const subject = typedSubject.trim();
  const [old] = (await get('/grants', { subject, scope })).elements;
  const question = {
    title: `Replace the role of ${subject}?`,
    text: `The role ${role} replaces ${old?.role} on ${scope}.`,
    verb: 'Replace',
  };
  if (old && old.role !== role && !(await confirm(question))) return undefined;
  await request('POST', '/grants', {
    query: { expected_version: old?.version ?? 0 },
    body: { subject, role, scope },
  });
  return `Granted ${role} on ${scope} to ${subject}`;
}

export const RevokeButton = ({
  subject,
  role,
  scope,
  version,
}: Result<'/grants'>['elements'][number]) => (
  <RemoveButton
    verb="Revoke"
    subject={`${role} on ${scope} from ${subject}`}
    effect="This takes effect immediately, also for workflows whose owner depends on the role."
    requires={['admin', scope]}
    remove={() =>
      request('DELETE', '/grants', { query: { subject, role, scope, expected_version: version } })
    }
  />
);
