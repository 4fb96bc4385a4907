import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import { get } from '../../api/client';
import { paused } from '../../api/queries';
import type { PartitionGrid } from '../../api/types';
import { useStore } from '../../lib/store';

const CELLS_MAX = 50_000;
/** A short first page is on the screen while the others load. */
const FIRST_COLUMNS = 31;
const LATER_COLUMNS = 400;
const REFRESH_MS_MIN = 3000;
const REFRESH_MS_PER_CELL = 2;

const cellCount = (pages: PartitionGrid[] = []) =>
  pages.reduce((sum, { rows, columns }) => sum + rows.length * columns.length, 0);

/** Loads the newest partitions up to the value `to`. A larger grid is refreshed less often. */
export function useGrid(signal: string, to?: string) {
  const isPaused = useStore(paused);
  const query = useInfiniteQuery({
    queryKey: ['/partitions/grid', signal, to],
    queryFn: ({ pageParam: cursor, signal: abort }) =>
      get(
        '/partitions/grid',
        { signal, to, cursor, first: cursor ? LATER_COLUMNS : FIRST_COLUMNS },
        abort,
      ),
    initialPageParam: '',
    getNextPageParam: (last, pages) => (cellCount(pages) < CELLS_MAX ? last.next_cursor : null),
    refetchInterval: ({ state }) =>
      !isPaused && Math.max(REFRESH_MS_MIN, cellCount(state.data?.pages) * REFRESH_MS_PER_CELL),
    meta: { live: false },
  });
  const { data, error, hasNextPage, isFetching, fetchNextPage } = query;
  useEffect(() => {
    if (hasNextPage && !isFetching && !error) void fetchNextPage();
  }, [data, error, hasNextPage, isFetching, fetchNextPage]);
  const grid = useMemo(() => {
    const last = data?.pages.at(-1);
    if (!data || !last) return undefined;
    // The declaration may have changed between two pages.
    const pages = data.pages.filter(
      ({ rows }) => JSON.stringify(rows) === JSON.stringify(last.rows),
    );
    return {
      ...last,
      columns: pages.flatMap(({ columns }) => columns),
      incomplete: pages.some(({ incomplete }) => incomplete),
    };
  }, [data]);
  return { grid, error, isLoadingMore: hasNextPage };
}
