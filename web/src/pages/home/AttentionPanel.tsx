import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { Fragment, type ReactNode } from 'react';
import { get } from '../../api/client';
import { mergeAllPages } from '../../api/pages';
import { paused, useApi } from '../../api/queries';
import type { Attention } from '../../api/types';
import { plural } from '../../lib/format';
import { runsHref } from '../../lib/links';
import { useStore } from '../../lib/store';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { Empty, Loaded } from '../../ui/states';
import { useSteadyRows } from '../../ui/steadyRows';
import { approvalKey } from '../approvals/approvalKey';
import { useAtState } from '../run/queries';
import { ApprovalRow } from './ApprovalRow';
import { CauseRow } from './CauseRow';
import { concernKey } from './concernKey';
import { ConcernRow } from './ConcernRow';
import { mergeFailures } from './mergePages';

/** The number of causes, of approvals and of other entries, until the user asks for all. */
const ROWS_SHOWN = 8;

interface Row {
  key: string;
  render: (gone: boolean) => ReactNode;
}

export function AttentionPanel({ query }: { query: UseQueryResult<Attention> }) {
  const { all, owner, env } = useUrlQuery();
  const { elements = [], counts } = query.data ?? {};
  const first = all ? 200 : ROWS_SHOWN;
  const failures = elements.filter(({ kind }) => kind === 'failed');
  // Grouping reads the steps of many runs, so it is repeated only when the failures change.
  const summary = useAtState(
    failures.length > 0 && '/failures',
    [
      counts?.attention,
      ...failures.map((run) => `${concernKey(run)} ${run.end_time} ${run.count}`),
    ].join(),
    { owner, env, first },
  );
  const needsPages = !!all && !!summary.data?.incomplete;
  const pages = useQuery({
    enabled: needsPages,
    queryKey: ['/failures', 'pages', { owner, env }],
    queryFn: ({ signal }) =>
      mergeAllPages(
        (cursor) => get('/failures', { owner, env, first, all: true, cursor }, signal),
        mergeFailures,
      ),
    refetchInterval: !useStore(paused) && 60_000,
  });
  const causes = needsPages && !pages.isPending ? pages : summary;
  const approvals = useApi('/approvals', {
    query: { owner, env, first },
    everyMs: 30_000,
  }).data;
  const others = elements.filter(
    ({ kind }) => kind !== 'failed' && !(kind === 'approval' && approvals),
  );
  const rows: Row[] = [
    ...(causes.data?.causes ?? []).slice(0, first).map((cause) => ({
      key: `cause ${cause.id}`,
      render: (gone: boolean) => <CauseRow cause={cause} failures={failures} gone={gone} />,
    })),
    ...(approvals?.elements ?? []).map((approval) => ({
      key: approvalKey(approval),
      render: (gone: boolean) => <ApprovalRow approval={approval} gone={gone} />,
    })),
    ...others.slice(0, first).map((concern) => ({
      key: concernKey(concern),
      render: (gone: boolean) => <ConcernRow concern={concern} gone={gone} />,
    })),
  ];
  const { shown, area, notice } = useSteadyRows(rows, (row) => row.key);
  const failedRuns = causes.data?.causes.flatMap(({ runs }) => runs).length;
  const hasMore =
    others.length > first ||
    (counts?.attention ?? 0) > elements.length ||
    causes.data?.incomplete ||
    (causes.data?.causes.length ?? 0) > first ||
    approvals?.page_info.has_next_page;
  return (
    <div {...(query.isPlaceholderData ? {} : area)}>
      <Panel
        title="Needs attention"
        aside={
          notice ||
          (failedRuns ? `${plural(failedRuns, 'failed run')}, grouped by cause` : undefined)
        }
      >
        <Loaded query={query}>
          {({ incomplete }) => (
            <>
              {failures.length > 0 && <Loaded query={causes}>{() => null}</Loaded>}
              {!shown.length && !elements.length && (
                <Empty title="No problems">
                  Runs that fail or are late, approvals, breakpoints and paused workflows appear
                  here.
                </Empty>
              )}
              <ul>
                {shown.map(({ key, row, gone }) => (
                  <Fragment key={key}>{row.render(gone)}</Fragment>
                ))}
              </ul>
              {hasMore && (
                <a
                  className="more"
                  href={
                    all
                      ? runsHref({ owner, env, status: 'failed,timed_out' })
                      : hrefWith({ all: 1 })
                  }
                >
                  {all ? 'Show all failed runs' : 'Show more'}
                </a>
              )}
              {(incomplete || (all && hasMore)) && (
                <p className="note pad">
                  This summary may be incomplete.{' '}
                  <a href={hrefWith({ all: 'pages' })}>List everything by workflow</a>
                </p>
              )}
            </>
          )}
        </Loaded>
      </Panel>
    </div>
  );
}
