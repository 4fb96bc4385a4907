import { useQuery } from '@tanstack/react-query';
import { get } from '../../api/client';
import { mergeAllPages } from '../../api/pages';
import { paused } from '../../api/queries';
import type { AttentionEntry } from '../../api/types';
import { useStore } from '../../lib/store';
import { useUrlQuery } from '../../lib/url';
import { useAtState } from '../run/queries';
import { concernKey } from './concernKey';
import { mergeFailures } from './mergePages';

/** The open failures by cause. Their `count` also includes those beyond the `first` causes. */
export function useCauses(
  failures: AttentionEntry[],
  problemCount: number | undefined,
  first: number,
) {
  const { all, owner } = useUrlQuery();
  // Grouping reads the steps of many runs, so it is repeated only when the failures change.
  const summary = useAtState(
    failures.length > 0 && '/failures',
    [
      problemCount,
      ...failures.map((run) => `${concernKey(run)} ${run.end_time} ${run.count}`),
    ].join(),
    { owner, first },
  );
  const needsPages = !!all && !!summary.data?.incomplete;
  const pages = useQuery({
    enabled: needsPages,
    queryKey: ['/failures', 'pages', { owner }],
    queryFn: ({ signal }) =>
      mergeAllPages(
        (cursor) => get('/failures', { owner, first, all: true, cursor }, signal),
        mergeFailures,
      ),
    refetchInterval: !useStore(paused) && 60_000,
  });
  return needsPages && !pages.isPending ? pages : summary;
}
