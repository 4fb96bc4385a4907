import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { readPages } from '../api/pages';
import { paused } from '../api/queries';
import type { PagedRoute, QueryOf } from '../api/routes';
import type { Paged } from '../api/types';
import { useStore } from '../lib/store';
import { hrefWith, useUrlQuery } from '../lib/url';

const PAGE_SIZE = 50;
const REQUESTS_MAX = 20;

/** One page of a search. The server ends a page when it has read enough, so this asks on. */
export function useSearchPage<R extends PagedRoute>(
  route: R,
  query: NoInfer<QueryOf<R>>,
  enabled = true,
) {
  const isPaused = useStore(paused);
  // A search by name and a page of the catalog cost too much to repeat with each event.
  const isCostly = !!('q' in query && query.q) || route === '/catalog';
  return useQuery({
    enabled,
    queryKey: [route, 'search', query],
    queryFn: ({ signal }) =>
      readPages(route, query, { requests: REQUESTS_MAX, elements: PAGE_SIZE, signal }),
    meta: { live: !isCostly },
    refetchInterval: isCostly && !isPaused && 15_000,
    placeholderData: keepPreviousData,
  });
}

/** Links to the first and the next page. The cursor is `after` in the URL. */
export function Pager({ page: { page_info } }: { page: Paged<unknown> }) {
  const { after } = useUrlQuery();
  if (!after && !page_info.has_next_page) return null;
  return (
    <nav className="row pad" aria-label="Pages of the list">
      {after && (
        <a className="btn small" href={hrefWith({ after: '' })}>
          First page
        </a>
      )}
      {page_info.has_next_page && (
        <a className="btn small" href={hrefWith({ after: page_info.end_cursor })}>
          Next page
        </a>
      )}
    </nav>
  );
}
