import { useState } from 'react';
import { useDenial, type Permission } from '../../api/permissions';
import type { QueryOf } from '../../api/routes';
import type { RunSummary } from '../../api/types';
import { failure } from '../../lib/feedback';
import { count } from '../../lib/format';
import { runsHref } from '../../lib/links';
import { ActionButton } from '../../ui/actions';
import { Empty } from '../../ui/states';
import { bulkTitle, verbOf } from '../bulk/BulkProgress';
import { reviewBulk } from '../bulk/reviewBulk';
import { runKey, RunTable } from './RunTable';
import { CANDIDATES, findSelectable, isSelectable } from './selection';

const byKey = (runs: RunSummary[]) => new Map(runs.map((run) => [runKey(run), run]));

interface Props {
  runs: RunSummary[];
  filter: QueryOf<'/runs'>;
  hasOtherPages: boolean;
  /** The runs are those of the previous search or page. */
  isOutdated: boolean;
}

/** One page of runs, and the actions for a selection that can span pages. */
export function RunSelection({ runs, filter, hasOtherPages, isOutdated }: Props) {
  const [picked, setSelection] = useState<Map<string, RunSummary> | 'all'>(byKey([]));
  const isAll = picked === 'all';
  const selection = isAll ? byKey(runs.filter(isSelectable)) : picked;
  const [searching, setSearching] = useState(false);
  const onPage = byKey(runs);
  const selected = [...selection].map(([key, run]) => onPage.get(key) ?? run).filter(isSelectable);
  const selectable = runs.filter(isSelectable);
  const hasAll = selectable.length > 0 && selectable.every((run) => selection.has(runKey(run)));
  const workflows = [...new Set(selected.map((run) => run.workflow_id))];
  const denial = useDenial(...workflows.map((id): Permission => ['run', `workflow:${id}`]));

  const select = (changed: RunSummary[], isSelected: boolean) =>
    setSelection((before) => {
      const after = new Map(before === 'all' ? selection : before);
      for (const run of changed)
        if (isSelected) after.set(runKey(run), run);
        else after.delete(runKey(run));
      return after;
    });
  const selectAllPages = () => {
    setSearching(true);
    findSelectable(filter)
      .then((found) => setSelection(found ? byKey(found) : 'all'))
      .catch((error: unknown) => failure.set({ error, retry: selectAllPages }))
      .finally(() => setSearching(false));
  };
  const button = (action: keyof typeof CANDIDATES) => {
    const targets = selected.filter(CANDIDATES[action]);
    const run = () =>
      reviewBulk({
        action,
        ...(isAll ? { filter } : { runs: targets }),
        onStored: () => setSelection(byKey([])),
      });
    return (
      <ActionButton
        className="small"
        label={`${targets.length && !isAll ? bulkTitle({ action, item_count: targets.length }) : verbOf(action)}…`}
        disabled={(isAll ? isOutdated : !targets.length) || !!denial}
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
            disabled={isOutdated || !selectable.length}
            checked={hasAll}
            onChange={() => select(selectable, !hasAll)}
          />
          Select all
        </label>
        {hasOtherPages && (
          <button className="btn small quiet" aria-busy={searching} onClick={selectAllPages}>
            Select on all pages
          </button>
        )}
        {button('RESTART')}
        {button('STOP')}
        {button('ACKNOWLEDGE')}
        <span className="mistake" role="status">
          {denial}
        </span>
        {(isAll || selected.length > 0) && (
          <span className="aside">
            {isAll ? 'All matching runs' : count(selected.length)} selected
            <button className="btn small quiet" onClick={() => setSelection(byKey([]))}>
              Clear selection
            </button>
          </span>
        )}
      </header>
      {runs.length ? (
        <RunTable runs={runs} selected={selection} disabled={isOutdated} onSelect={select} />
      ) : (
        <Empty title={hasOtherPages ? 'No run matches on this page' : 'No run matches'}>
          {(filter.param || filter.error) && 'Values and words match only as a whole. '}
          {filter.param && 'The parameters of steps and loops are not searched. '}
          {filter.error && 'Logs are not searched. '}
          <a href={runsHref()}>Show all runs</a>
        </Empty>
      )}
    </>
  );
}
