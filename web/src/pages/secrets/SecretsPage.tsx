import { useState } from 'react';
import type { Secret } from '../../api/types';
import { Page } from '../../frame/Page';
import { cli, operand } from '../../lib/cli';
import { usagesHref } from '../../lib/links';
import { useUrlQuery } from '../../lib/url';
import { Pager, useSearchPage } from '../../ui/Pager';
import { RecordActions } from '../../ui/RecordActions';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import { CredentialTabs } from '../connections/CredentialTabs';
import { UsedBy } from '../connections/UsedBy';
import { SecretForm } from './SecretForm';

function SecretTable({ secrets, onEdit }: { secrets: Secret[]; onEdit: (secret: Secret) => void }) {
  return (
    <table className="records">
      <thead>
        <tr>
          <th>Name</th>
          <th>Used by</th>
          <th>Last change</th>
          <th className="num">Actions</th>
        </tr>
      </thead>
      <tbody>
        {secrets.map((secret) => (
          <tr key={secret.name}>
            <td>
              <b className="strong">{secret.name}</b>
              {!secret.readable && (
                <p className="mistake">This node does not have the encryption key.</p>
              )}
            </td>
            <UsedBy {...secret.used_by} allHref={usagesHref('secret', secret.name)} />
            <td className="soft" data-label="Last change">
              Version {secret.version}, <Time at={secret.modify_time} /> by {secret.modified_by}
            </td>
            <RecordActions
              kind="secret"
              record={secret}
              editLabel="Replace"
              onEdit={() => onEdit(secret)}
            />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export default function SecretsPage() {
  const { prefix = '', after } = useUrlQuery();
  const query = useSearchPage('/secrets', {
    prefix: prefix.trim(),
    cursor: after,
    used_by: true,
  });
  const [form, setForm] = useState<{ existing?: Secret }>();
  return (
    <Page crumbs={[{ label: 'Secrets' }]} cli={cli('secret', 'list', ...operand(prefix.trim()))}>
      <div className="title">
        <h1>Secrets</h1>
        <span className="soft">Values are encrypted and cannot be shown again.</span>
        <div className="acts">
          <button className="btn primary" onClick={() => setForm({})}>
            New secret
          </button>
        </div>
      </div>
      <CredentialTabs current="Secrets" />
      <SearchField name="prefix" label="Name starts with" />
      <section className="panel" aria-label="Secrets">
        <Loaded query={query}>
          {(page) => (
            <>
              {page.elements.length ? (
                <SecretTable secrets={page.elements} onEdit={(existing) => setForm({ existing })} />
              ) : (
                <Empty
                  title={prefix || after ? 'No secret matches' : 'No secrets that you can view'}
                >
                  A secret holds a password or key for steps and connections.
                </Empty>
              )}
              <Pager page={page} />
            </>
          )}
        </Loaded>
      </section>
      {form && <SecretForm {...form} onClose={() => setForm(undefined)} />}
    </Page>
  );
}
