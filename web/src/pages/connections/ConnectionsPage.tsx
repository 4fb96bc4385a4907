import './connections.css';
import { useState } from 'react';
import type { Connection } from '../../api/types';
import { Page } from '../../frame/Page';
import { cli, operand } from '../../lib/cli';
import { usagesHref } from '../../lib/links';
import { plural } from '../../lib/format';
import { useUrlQuery } from '../../lib/url';
import { Pager, useSearchPage } from '../../ui/Pager';
import { RecordActions } from '../../ui/RecordActions';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import { ClassConnections } from './ClassConnections';
import { ConnectionForm } from './ConnectionForm';
import { ConnectionTest } from './ConnectionTest';
import { credentialHref, CredentialTabs } from './CredentialTabs';
import { toRows } from './options';
import { UsedBy } from './UsedBy';

function Row({ connection, onEdit }: { connection: Connection; onEdit: () => void }) {
  const { name, url, description, max_steps, options, modify_time, modified_by } = connection;
  return (
    <tr>
      <td>
        <b className="strong">{name}</b>
        {description && <p className="note">{description}</p>}
      </td>
      <td>
        <code>{url}</code>
        {max_steps && <p className="note">At most {plural(max_steps, 'step')} at a time</p>}
      </td>
      <td>
        {toRows(options).map(({ name, type, value }) => (
          <p key={name} className="soft">
            {name}:{' '}
            {type === 'secret' ? (
              <a href={credentialHref('/secrets', value)}>secret {value}</a>
            ) : (
              <code>{value}</code>
            )}
          </p>
        ))}
      </td>
      <UsedBy {...connection.used_by} allHref={usagesHref('connection', connection.name)} />
      <td className="soft" data-label="Last change">
        <Time at={modify_time} /> by {modified_by}
      </td>
      <ConnectionTest key={modify_time} name={name} />
      <RecordActions kind="connection" record={connection} editLabel="Edit" onEdit={onEdit} />
    </tr>
  );
}

export default function ConnectionsPage() {
  const { prefix = '', after } = useUrlQuery();
  const query = useSearchPage('/connections', {
    prefix: prefix.trim(),
    cursor: after,
    used_by: true,
  });
  const [form, setForm] = useState<{ existing?: Connection }>();
  return (
    <Page
      className="p-connections"
      crumbs={[{ label: 'Connections' }]}
      cli={cli('connection', 'list', ...operand(prefix.trim()))}
    >
      <div className="title">
        <h1>Connections</h1>
        <div className="acts">
          <a className="btn" href="/move">
            Move data
          </a>
          <button className="btn primary" onClick={() => setForm({})}>
            New connection
          </button>
        </div>
      </div>
      <CredentialTabs current="Connections" />
      <SearchField name="prefix" label="Name starts with" />
      <section className="panel" aria-label="Connections">
        <Loaded query={query}>
          {(page) => (
            <>
              {page.elements.length ? (
                <table className="records">
                  <thead>
                    <tr>
                      <th>Name</th>
                      <th>URL</th>
                      <th>Options</th>
                      <th>Used by</th>
                      <th>Last change</th>
                      <th>Test</th>
                      <th className="num">Actions</th>
                    </tr>
                  </thead>
                  <tbody>
                    {page.elements.map((existing) => (
                      <Row
                        key={existing.name}
                        connection={existing}
                        onEdit={() => setForm({ existing })}
                      />
                    ))}
                  </tbody>
                </table>
              ) : (
                <Empty
                  title={
                    prefix || after ? 'No connection matches' : 'No connections that you can view'
                  }
                >
                  A connection stores how steps reach a database, a bucket or Google Sheets.
                </Empty>
              )}
              <Pager page={page} />
            </>
          )}
        </Loaded>
      </section>
      <ClassConnections />
      {form && <ConnectionForm {...form} onClose={() => setForm(undefined)} />}
    </Page>
  );
}
