import type { CatalogEntry } from '../../api/types';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { count, relative } from '../../lib/format';
import { queryString, workflowHref } from '../../lib/links';
import { ENVIRONMENT, parseScope, SCOPE, switchScope } from '../../lib/scope';
import { hrefWith, setQuery, useUrlQuery } from '../../lib/url';
import { CheckField } from '../../ui/Field';
import { Pager, useSearchPage } from '../../ui/Pager';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import { TypeIcon } from '../../ui/TypeIcon';
import { checksText, entryHref, EntryStatus } from './entry';

const TABS = {
  dataset: {
    title: 'Tables and files',
    path: '/catalog',
    help: 'A table appears here when a SQL, Copy or dbt step has read or written it.',
  },
  signal: {
    title: 'Signals',
    path: '/s',
    help: 'A signal says that data is ready. Steps send it with announce, and wait for it with wait_for.',
  },
};

function Row({ entry }: { entry: CatalogEntry }) {
  const {
    name,
    namespace,
    update_time,
    producers: [producer],
    producer_count,
    source_type,
  } = entry;
  return (
    <tr>
      <td className="cut">
        <TypeIcon type={entry.kind} />
        <a className="strong" data-row href={entryHref(entry)} title={name}>
          {name}
        </a>
        {namespace && (
          <p className="note cut" title={namespace}>
            {entry.description ?? namespace}
          </p>
        )}
      </td>
      <td>
        <EntryStatus entry={entry} />
      </td>
      <td className="soft wide">{update_time && <Time at={update_time} format={relative} />}</td>
      <td className="soft cut wide">{checksText(entry)}</td>
      <td className="soft cut wide">
        {producer ? (
          <a href={workflowHref(producer.workflow_id)}>
            {producer.workflow_id}
            {producer_count > 1 && ` and ${producer_count - 1} more`}
          </a>
        ) : (
          source_type && `${source_type} source`
        )}
      </td>
      <td className="num wide">{count(entry.consumer_count)}</td>
    </tr>
  );
}

export function CatalogList({ kind }: { kind: CatalogEntry['kind'] }) {
  const { q, after, problems } = useUrlQuery();
  const query = useSearchPage('/catalog', {
    kind,
    q,
    problems: !!problems,
    cursor: after,
  });
  const { title, help } = TABS[kind];
  const project = !ENVIRONMENT && SCOPE.project;
  const hasCommand = kind === 'signal' && !problems && !project;
  return (
    <Page
      className="p-signals p-catalog"
      crumbs={[{ label: 'Catalog' }]}
      cli={hasCommand ? cli('signal', ...(q ? ['lineage', '--match', q] : ['list'])) : undefined}
    >
      <div className="title">
        <h1>Catalog</h1>
        {project && (
          <>
            <span className="soft">What {project} produces or uses</span>
            <div className="acts">
              <button
                className="btn small"
                onClick={() => switchScope(parseScope(''), hrefWith({ after: '' }))}
              >
                Show all projects
              </button>
            </div>
          </>
        )}
      </div>
      <nav className="tabs" aria-label="Parts">
        {Object.values(TABS).map((tab) => (
          <a
            key={tab.path}
            href={tab.path + queryString({ q, problems })}
            aria-current={tab.title === title ? 'page' : undefined}
          >
            {tab.title}
          </a>
        ))}
      </nav>
      <div className="row filters">
        <SearchField name="q" label="Search by name" />
        <CheckField
          label="Only problems"
          checked={!!problems}
          onChange={(checked) => setQuery({ problems: checked ? 1 : null, after: null })}
        />
      </div>
      <section className="panel" aria-label={title}>
        <Loaded query={query}>
          {(page) => (
            <>
              {page.elements.length ? (
                <table className="entries">
                  <thead>
                    <tr>
                      <th>Name</th>
                      <th className="short">Status</th>
                      <th className="short wide">Updated</th>
                      <th className="wide">Checks</th>
                      <th className="wide">Producer</th>
                      <th className="short num wide">Consumers</th>
                    </tr>
                  </thead>
                  <tbody>
                    {page.elements.map((entry) => (
                      <Row key={entry.id} entry={entry} />
                    ))}
                  </tbody>
                </table>
              ) : (
                <Empty title={q || problems ? 'Nothing matches' : `No ${title.toLowerCase()} yet`}>
                  {ENVIRONMENT && kind === 'dataset'
                    ? 'The catalog has only the signals of an environment.'
                    : help}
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
