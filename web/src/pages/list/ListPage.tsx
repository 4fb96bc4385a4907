import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { plural } from '../../lib/format';
import { setQuery, useUrlQuery } from '../../lib/url';
import { Pager, useSearchPage } from '../../ui/Pager';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { BulkPause } from './BulkPause';
import './list.css';
import { WorkflowTable, type ListedWorkflow } from './WorkflowTable';

const STATUSES: Record<string, string> = {
  '': 'Any status',
  'failed,timed_out': 'Last run failed',
  succeeded: 'Last run succeeded',
  stopped: 'Last run stopped',
  running: 'Running',
  queued: 'Has queued runs',
  paused: 'Paused',
  inactive: 'No active version',
};

export default function ListPage() {
  const { q, owner, tag, status = '', after } = useUrlQuery();
  const filter = { q: q?.trim(), owner: owner?.trim(), tag: tag?.trim(), status };
  const flags = Object.entries(filter).flatMap(([name, value]) =>
    value ? [name === 'q' ? '--match' : `--${name}`, value] : [],
  );
  const query = useSearchPage<ListedWorkflow>('/workflows', { ...filter, cursor: after });
  const total = query.data?.total_count;
  return (
    <Page
      className="p-list"
      crumbs={[{ label: 'Workflows' }]}
      cli={cli('ps', '--all', ...flags, after && '--after', after)}
    >
      <div className="title">
        <h1>{total ? plural(total, 'workflow') : 'Workflows'}</h1>
        <div className="acts">
          {flags.length > 0 && !!query.data?.elements.length && (
            <>
              <BulkPause verb="Pause" filter={filter} flags={flags} />
              <BulkPause verb="Resume" filter={filter} flags={flags} />
            </>
          )}
          <a className="btn" href="/move">
            Move data
          </a>
          <a className="btn primary" href="/new">
            New workflow
          </a>
        </div>
      </div>
      <div className="filters">
        <SearchField name="q" label="Search by id or name" />
        <SearchField name="owner" label="Owner" />
        <SearchField name="tag" label="Tag" />
        <select
          className="field"
          aria-label="Status"
          value={status}
          onChange={(event) => setQuery({ status: event.target.value, after: '' })}
        >
          {Object.entries({ ...STATUSES, [status]: STATUSES[status] ?? status }).map(
            ([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ),
          )}
        </select>
      </div>
      <section className="panel" aria-label="Workflows">
        <Loaded query={query}>
          {(page) => (
            <>
              {page.elements.length ? (
                <WorkflowTable
                  key={[...flags, after, query.isPlaceholderData].join()}
                  workflows={page.elements}
                />
              ) : flags.length || after ? (
                <Empty title="No workflow matches">
                  Owner and tag must match exactly. <a href="/w">Show all</a>
                </Empty>
              ) : (
                <Empty title="No workflows yet">
                  <a href="/new">Create one</a>, or push a file with <code>tutti push FILE</code>.
                </Empty>
              )}
              <Pager page={page} />
            </>
          )}
        </Loaded>
      </section>
    </Page>
  );
}
