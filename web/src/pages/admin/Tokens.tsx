import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { get, request } from '../../api/client';
import { useAllowed } from '../../api/permissions';
import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import type { LoginToken } from '../../api/types';
import { userName } from '../../lib/settings';
import { useUrlQuery } from '../../lib/url';
import { Button } from '../../ui/actions';
import { SelectField, TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { SearchField } from '../../ui/SearchField';
import { Time } from '../../ui/Time';
import { TokenDialog } from '../../ui/TokenDialog';
import { Intro, RecordList, RemoveButton } from './parts';

const DAY_SECONDS = 86_400;

interface FormProps {
  isAdmin: boolean;
  onCreated: (token: string) => void;
  onClose: () => void;
}

function TokenForm({ isAdmin, onCreated, onClose }: FormProps) {
  const [purpose, setPurpose] = useState('');
  const [days, setDays] = useState('30');
  const [user, setUser] = useState(userName.get());
  const [groups, setGroups] = useState('');
  const [permissions, setPermissions] = useState('roles');
  const save = async () => {
    const groupNames = groups.split(',').flatMap((name) => name.trim() || []);
    const body = {
      purpose: purpose.trim(),
      valid_seconds: Number(days) * DAY_SECONDS,
      user: user.trim(),
      groups: groupNames.length ? groupNames : undefined,
      admin: permissions === 'admin',
    };
    onCreated((await request('POST', '/tokens', { body })).token ?? '');
    return `Created a token for ${body.user}`;
  };
  return (
    <FormDialog title="New token" verb="Create" save={save} onClose={onClose}>
      <TextField label="Purpose" placeholder="CI" required value={purpose} onChange={setPurpose} />
      <TextField
        label="Days until it expires"
        type="number"
        min={1}
        required
        value={days}
        onChange={setDays}
      />
      <TextField label="User" required value={user} onChange={setUser} />
      {isAdmin ? (
        <>
          <TextField
            label="Groups"
            help="Separated by commas. By default, your own token has your groups."
            value={groups}
            onChange={setGroups}
          />
          <SelectField
            label="Permissions"
            options={[
              ['roles', 'The roles of the user and the groups'],
              ['admin', 'Administrator: all permissions'],
            ]}
            value={permissions}
            onChange={setPermissions}
          />
        </>
      ) : (
        <p className="note">
          A token for another user, or for more than 90 days, requires the admin role on cluster. A
          project's admins can name an account such as project:PROJECT/ci.
        </p>
      )}
    </FormDialog>
  );
}

/** Absent while no service or executor has a token. */
function Clients() {
  const query = useApi('/clients', { live: false });
  if (!query.data?.elements.length) return null;
  return (
    <RecordList
      label="Tokens of services and executors"
      query={query}
      empty="No tokens"
      rowKey={(client) => client.id}
      columns={{
        'Service or executor token': (client) => <b className="strong">{client.name}</b>,
        For: (client) => (client.executor ? 'Executors' : 'A service'),
        Created: (client) => (
          <span className="soft">
            <Time at={client.create_time} /> by {client.created_by}
          </span>
        ),
      }}
      actions={({ id, name }) => (
        <RemoveButton
          verb="Revoke"
          subject={`the token ${name}`}
          effect="Everything that joined with this token loses its access."
          remove={() => request('DELETE', `/clients/${segment(id)}`)}
        />
      )}
    />
  );
}

const traits = ({ groups, admin, speaks_for_others }: LoginToken) =>
  [
    admin && 'administrator',
    speaks_for_others && 'can impersonate users',
    ...groups.map((group) => `group ${group}`),
  ]
    .filter(Boolean)
    .join(', ');

export function Tokens() {
  const { user, after } = useUrlQuery();
  const isAdmin = !!useAllowed(['admin', 'cluster']);
  const filter = { for: user?.trim(), cursor: after, first: 50 };
  const query = useQuery({
    queryKey: ['/tokens', filter],
    queryFn: async ({ signal }) => {
      const page = await get('/tokens', filter, signal);
      const page_info = { has_next_page: !!page.next_cursor, end_cursor: page.next_cursor };
      return { elements: page.tokens, page_info };
    },
  });
  const [isCreating, setCreating] = useState(false);
  const [created, setCreated] = useState('');
  return (
    <>
      <Intro text="A token signs in a user or a program. Browser sessions are listed too.">
        <Button className="primary" onClick={() => setCreating(true)}>
          New token
        </Button>
      </Intro>
      {isAdmin && <SearchField name="user" label="User (exact name)" />}
      <RecordList<LoginToken>
        label="Tokens"
        query={query}
        empty="No tokens"
        rowKey={(token) => token.id}
        columns={{
          User: (token) => (
            <>
              <b className="strong">{token.user}</b> <span className="soft">{traits(token)}</span>
            </>
          ),
          Purpose: (token) => (token.session ? 'Browser session' : token.purpose),
          Created: (token) => (
            <span className="soft">
              <Time at={token.created_at} /> by {token.created_by}
            </span>
          ),
          Expires: (token) => (token.expires_at ? <Time at={token.expires_at} /> : 'Never'),
        }}
        actions={(token) => (
          <RemoveButton
            verb="Revoke"
            subject={token.session ? `a session of ${token.user}` : `the token ${token.purpose}`}
            effect={`${token.user} can no longer use it, or the sessions and tokens that derive from it. This cannot be undone.`}
            remove={() => request('DELETE', `/tokens/${segment(token.id)}`)}
          />
        )}
      />
      {isAdmin && <Clients />}
      {isCreating && (
        <TokenForm isAdmin={isAdmin} onCreated={setCreated} onClose={() => setCreating(false)} />
      )}
      {created && <TokenDialog token={created} onClose={() => setCreated('')} />}
    </>
  );
}
