import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { count } from '../../lib/format';
import { signalHref } from '../../lib/links';
import { setQuery, useUrlQuery } from '../../lib/url';
import { Pager, useSearchPage } from '../../ui/Pager';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import { paramsText } from './lineage';

export function SignalList() {
  const { q, after } = useUrlQuery();
  const query = useSearchPage('/signal-names', { q, cursor: after });
  return (
    <Page
      className="p-signals"
      crumbs={[{ label: 'Signals' }]}
      cli={cli('lineage', q && '--match', q)}
    >
      <div className="title">
        <h1>Signals</h1>
        <div className="acts">
          <SearchField name="q" label="Search by name" />
          <input
            className="field"
            aria-label="Lineage of a table"
            placeholder="Lineage of a table"
            title="Enter the full name of a table or file, and press Enter"
            onKeyDown={({ key, currentTarget }) =>
              key === 'Enter' && setQuery({ focus: currentTarget.value.trim() })
            }
          />
        </div>
      </div>
      <section className="panel" aria-label="Signals">
        <Loaded query={query}>
          {(page) => (
            <>
              {page.elements.length ? (
                <table>
                  <thead>
                    <tr>
                      <th>Signal</th>
                      <th>Last sent</th>
                      <th className="wide">Params</th>
                      <th className="num number wide">Kept</th>
                    </tr>
                  </thead>
                  <tbody>
                    {page.elements.map(({ name, kept = 0, last_event }) => (
                      <tr key={name}>
                        <td className="cut">
                          <a className="strong" data-row href={signalHref(name)} title={name}>
                            {name}
                          </a>
                        </td>
                        <td className="soft">
                          {last_event ? <Time at={last_event.time} /> : 'no events yet'}
                        </td>
                        <td className="mono cut wide">{paramsText(last_event)}</td>
                        <td className="num wide">{count(kept)}</td>
                      </tr>
                    ))}
                  </tbody>
                </table>
              ) : (
                <Empty title={q ? 'No signal matches' : 'No signals yet'}>
                  A signal says that something is ready. Jobs send it with <code>announce</code> and
                  wait for it with <code>wait_for</code>.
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
