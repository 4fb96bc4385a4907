import { runsHref } from '../../lib/links';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { SelectFilter } from '../../ui/SelectFilter';
import { TimeRange } from './TimeRange';

const STATUSES = {
  '': 'Any status',
  'failed,timed_out': 'Failed',
  running: 'Running',
  queued: 'Queued',
  succeeded: 'Succeeded',
  stopped: 'Stopped',
};

const TRIGGERS = {
  '': 'Any trigger',
  manual: 'Manual',
  schedule: 'Schedule',
  signal: 'Signal',
  backfill: 'Backfill',
  subworkflow: 'Subworkflow',
  restart: 'Restart',
};

/** `region=eu customer="Acme Inc"` has two. */
const splitParams = (text = '') =>
  text
    .match(/[^\s=]+=(?:"[^"]*"|'[^']*')(?!\S)|\S+/g)
    ?.map((pair) => pair.replace(/^([^=]+=)(["'])(.*)\2$/, '$1$3'));

/** The query of the API for the filters in the URL. */
export function useRunFilter() {
  const { q, owner, tag, prefix, param, error, workflow, status, since, until, date, trigger } =
    useUrlQuery();
  return {
    workflow,
    id_prefix: prefix,
    q: q?.trim(),
    owner: owner?.trim(),
    tag: tag?.trim(),
    status,
    since,
    until,
    param: splitParams(param),
    date,
    trigger,
    error: error?.trim(),
  };
}

export function RunFilters() {
  const filters = useUrlQuery();
  const scope = filters.workflow || (filters.prefix && `${filters.prefix}*`);
  return (
    <div className="filters" role="search" aria-label="Filters">
      <div className="texts">
        <SearchField name="q" label="Search by workflow" />
        <SearchField name="param" label="Parameters" placeholder="Parameters, such as region=eu" />
        <SearchField name="error" label="Words in the error" />
      </div>
      <SelectFilter name="status" label="Status" options={STATUSES} />
      <SelectFilter name="trigger" label="Trigger" options={TRIGGERS} />
      <SearchField name="owner" label="Owner" />
      <SearchField name="tag" label="Tag" />
      <label>
        Run date <SearchField name="date" label="Run date" type="date" max="9999-12-31" />
      </label>
      <TimeRange />
      {scope && (
        <a
          className="btn"
          title="Remove this filter"
          href={hrefWith({ workflow: '', prefix: '', after: '' })}
        >
          <span className="cut">Only {scope}</span> ×
        </a>
      )}
      {Object.values(filters).some(Boolean) && (
        <a className="btn quiet" href={runsHref()}>
          Clear filters
        </a>
      )}
    </div>
  );
}
