import { useApi } from '../../api/queries';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { relative } from '../../lib/format';
import { setQuery, useSegments, useUrlQuery } from '../../lib/url';
import { Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import { Announce } from './Announce';
import { Dependants } from './Dependants';
import { EventsPanel } from './EventsPanel';
import { paramsText } from './lineage';
import { LineagePanel } from './LineagePanel';
import { PartitionsPanel } from './PartitionsPanel';
import { SignalList } from './SignalList';
import './signals.css';

export default function SignalsPage() {
  const { workflow, name, focus } = useUrlQuery();
  const signal = useSegments().join('/') || name;
  const target = signal ? `signal:${signal}` : workflow ? `workflow:${workflow}` : focus;
  return target ? <LineagePage key={target} focus={target} /> : <SignalList />;
}

/** `focus` is the id of a node, or its name. */
function LineagePage({ focus }: { focus: string }) {
  const { hops = '2', event } = useUrlQuery();
  const query = useApi('/lineage', {
    query: { focus, hops, event, datasets: true, affected: true },
    keep: true,
  });
  const own = query.data?.nodes.find(({ id }) => id === query.data.focus);
  const name = own?.name ?? focus.replace(/^(signal|workflow|dataset|source):/, '');
  const isSignal = focus.startsWith('signal:') || own?.kind === 'signal';
  return (
    <Page
      className="p-signals tight"
      crumbs={[{ label: 'Signals', href: '/s' }, { label: name }]}
      cli={cli('lineage', focus, '--hops', hops, event && '--event', event)}
    >
      <div className="title">
        <h1>{name}</h1>
        {own?.namespace && <span className="soft cut">{own.namespace}</span>}
        {own?.last_event && (
          <span className="soft">
            Last sent <Time at={own.last_event.time} format={relative} />.
          </span>
        )}
        <div className="acts">
          <select
            className="field"
            aria-label="Lineage depth"
            value={hops}
            onChange={({ target }) => setQuery({ hops: target.value })}
          >
            {[1, 2, 3, 4, 5, 6].map((n) => (
              <option key={n} value={n}>
                {n} {n === 1 ? 'step' : 'steps'} away
              </option>
            ))}
          </select>
          {isSignal && <Announce name={name} like={own?.last_event} />}
        </div>
      </div>
      <Loaded query={query}>
        {(lineage) => (
          <>
            <LineagePanel lineage={lineage} />
            {isSignal && paramsText(own?.last_event) && <PartitionsPanel signal={name} />}
            <div className={lineage.events && 'cols'}>
              {own && lineage.events && <EventsPanel signal={own} events={lineage.events} />}
              <Dependants lineage={lineage} />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}
