import { queryOptions, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { useStream } from '../../api/live';
import { FRESH_MS, queryClient, renewAll } from '../../api/queries';
import type { StepPath } from '../../api/routes';
import { useDebounced } from '../../lib/hooks';
import { hasEnded } from '../../lib/status';
import { unpack, withRanges, type Ranges } from './cells';
import { readStatuses, type Guess } from './statuses';
import type { Loop } from './loop';

const RATES_KEPT = 120;
const SETTLE_MS = 400;

export interface Pace {
  rates: number[];
  endTime?: number | null;
}

interface Sources {
  guess?: Guess;
  /** Gathers the changes that arrive during a fetch: they may be newer than its answer. */
  meanwhile?: Ranges[];
}

export const loopQuery = (
  route: StepPath,
  attempt: number | undefined,
  { guess, meanwhile = [] }: Sources,
) =>
  queryOptions({
    queryKey: ['loop', route, attempt],
    structuralSharing: false,
    gcTime: FRESH_MS,
    staleTime: FRESH_MS,
    queryFn: async ({ signal }): Promise<Loop> => {
      meanwhile.length = 0;
      const { statuses, ...loop } = await readStatuses(route, signal, guess);
      const changes = hasEnded(loop.status) ? [] : meanwhile;
      return { ...loop, cells: changes.reduce(withRanges, unpack(statuses, loop.total)) };
    },
  });

/** Fetches all statuses once, and then keeps them current by the stream of the loop. */
export function useLoop(route: StepPath, attempt?: number) {
  const [meanwhile] = useState<Ranges[]>([]);
  const options = loopQuery(route, attempt, { meanwhile });
  const { queryKey } = options;
  const query = useQuery(options);
  const [pace, setPace] = useState<Pace>({ rates: [] });
  const update = (change: (loop: Loop) => Partial<Loop>) =>
    queryClient.setQueryData(queryKey, (loop) => loop && { ...loop, ...change(loop) });

  // The stream and the durations each draw all cells again, so they wait for the first picture.
  const settled = useDebounced(!!query.data, SETTLE_MS);
  useStream(settled && query.data && !hasEnded(query.data.status) && `${route}/iterations/stream`, {
    ranges(ranges: Ranges) {
      if (queryClient.isFetching({ queryKey })) meanwhile.push(ranges);
      update(({ cells }) => ({ cells: withRanges(cells, ranges) }));
    },
    reset: () => void query.refetch(),
    // The status comes with the fetch after `end`; taking it here would close the stream early.
    counts: ({ total, counts }: Pick<Loop, 'total' | 'counts'>) =>
      update(() => ({ total, counts })),
    rate: ({ per_second }: { per_second: number }) =>
      setPace((old) => ({ ...old, rates: [...old.rates, per_second].slice(-RATES_KEPT) })),
    estimate: ({ end_time }: { end_time: number | null }) =>
      setPace((old) => ({ ...old, endTime: end_time })),
    end: renewAll,
  });
  return { query, pace, settled };
}
