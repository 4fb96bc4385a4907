import './runs.css';
import { useState } from 'react';
import { useDenial, type Permission } from '../../api/permissions';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { plural } from '../../lib/format';
import { setQuery, useUrlQuery } from '../../lib/url';
import { ActionButton } from '../../ui/actions';
import { Pager, useSearchPage } from '../../ui/Pager';
import { SearchField } from '../../ui/SearchField';
import { Empty, Loaded } from '../../ui/states';
import type { ListedRun } from '../home/types';
import { applyBulk, BULK_ACTIONS, confirmBulk, type BulkVerb } from './bulk';
import { isSelectable, runKey, RunTable } from './RunTable';

const STATUSES = {
  '': 'Any status',
  'failed,timed_out': 'Failed',
  running: 'Running',
  queued: 'Queued',
  succeeded: 'Succeeded',
  stopped: 'Stopped',
};

const PERIODS = {
  '': 'Any time',
  '1h': 'Last hour',
  '12h': 'Last 12 hours',
  '24h': 'Last 24 hours',
  '7d': 'Last 7 days',
};

function Filter(props: { name: string; label: string; options: Record<string, string> }) {
  const { name, label, options } = props;
  const value = useUrlQuery()[name] ?? '';
  return (
    <select
      className="field"
      aria-label={label}
      value={value}
      onChange={(event) => setQuery({ [name]: event.target.value, after: '' })}
    >
      {Object.entries({ ...options, [value]: options[value] ?? value }).map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}

/** Actions apply only to selected runs that are still in the list. */
function SelectableRuns({ runs }: { runs: ListedRun[] }) {
  const [keys, setKeys] = useState(new Set<string>());
  const [errors, setErrors] = useState<string[]>([]);
  const selectable = runs.filter(isSelectable);
  const selected = selectable.filter((run) => keys.has(runKey(run)));
  const hasAll = selected.length > 0 && selected.length === selectable.length;
  const denial = useDenial(
    ...[...new Set(selected.map((run) => run.workflow_id))].map((id): Permission => [
      'run',
      `workflow:${id}`,
    ]),
  );
  const toggle = (key: string) =>
    setKeys((before) => {
      const after = new Set(before);
      if (!after.delete(key)) after.add(key);
      return after;
    });
  const button = (verb: BulkVerb) => {
    const targets = selected.filter(BULK_ACTIONS[verb].appliesTo);
    const run = async () => {
      if (!(await confirmBulk(verb, targets))) return 'Nothing has changed';
      const result = await applyBulk(verb, targets);
      setErrors(result.errors);
      setKeys(new Set());
      return result.message;
    };
    return (
      <ActionButton
        className="small"
        label={targets.length ? `${verb} ${plural(targets.length, 'run')}…` : `${verb}…`}
        disabled={!targets.length || !!denial}
        shortcut
        run={run}
      />
    );
  };
  return (
    <>
      <header>
        <label className="name">
          <input
            type="checkbox"
            disabled={!selectable.length}
            checked={hasAll}
            onChange={() => setKeys(new Set(hasAll ? [] : selectable.map(runKey)))}
          />
          Select all
        </label>
        {button('Restart')}
        {button('Stop')}
        <span className="mistake" role="status">
          {denial}
        </span>
      </header>
      {errors.length > 0 && (
        <div className="pad mistake" role="alert">
          {errors.map((error) => (
            <p key={error}>{error}</p>
          ))}
        </div>
      )}
      {runs.length ? (
        <RunTable runs={runs} selected={keys} onToggle={toggle} />
      ) : (
        <Empty title="No run matches">
          <a href="/runs">Show all runs</a>
        </Empty>
      )}
    </>
  );
}

export default function RunsPage() {
  const { q, owner, tag, status, since, until, after } = useUrlQuery();
  const filter = { q: q?.trim(), owner: owner?.trim(), tag: tag?.trim(), status, since, until };
  const flags = Object.entries({ ...filter, after }).flatMap(([name, value]) =>
    value ? [name === 'q' ? '--match' : `--${name}`, value] : [],
  );
  const query = useSearchPage<ListedRun>('/runs', { ...filter, cursor: after });
  return (
    <Page className="p-runs" crumbs={[{ label: 'Runs' }]} cli={cli('runs', ...flags)}>
      <div className="title">
        <h1>Runs</h1>
      </div>
      <div className="filters">
        <SearchField name="q" label="Search by workflow" />
        <SearchField name="owner" label="Owner" />
        <SearchField name="tag" label="Tag" />
        <Filter name="status" label="Status" options={STATUSES} />
        <Filter name="since" label="Finished" options={PERIODS} />
      </div>
      <section className="panel" aria-label="Runs">
        <Loaded query={query}>
          {(page) => (
            <>
              <SelectableRuns key={flags.join()} runs={page.elements} />
              <Pager page={page} />
            </>
          )}
        </Loaded>
      </section>
    </Page>
  );
}
