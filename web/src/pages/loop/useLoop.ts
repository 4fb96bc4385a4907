import { useQuery } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import { get } from '../../api/client';
import { useStream } from '../../api/live';
import { queryClient } from '../../api/queries';
import { useDebounced } from '../../lib/hooks';
import { hasEnded } from '../../lib/status';
import { unpack, withRanges, type Ranges } from './cells';
import type { Counts, Loop } from './types';

const RATES_KEPT = 120;
const SETTLE_MS = 400;

export interface Pace {
  rates: number[];
  endTime?: number | null;
}

/** Fetches all statuses once, and then keeps them current by the stream of the loop. */
export function useLoop(route: string, attempt?: number) {
  const queryKey = ['loop', route, attempt];
  // Changes that arrive during a fetch may be newer than its answer.
  const meanwhile = useRef<Ranges[]>([]);
  const query = useQuery({
    queryKey,
    structuralSharing: false,
    gcTime: 0,
    queryFn: async ({ signal }): Promise<Loop> => {
      meanwhile.current = [];
      const { statuses, ...loop } = await get<Omit<Loop, 'cells'> & { statuses: string }>(
        `${route}/iterations/status`,
        {},
        signal,
      );
      const changes = hasEnded(loop.status) ? [] : meanwhile.current;
      return { ...loop, cells: changes.reduce(withRanges, unpack(statuses, loop.total)) };
    },
  });
  const [pace, setPace] = useState<Pace>({ rates: [] });
  const update = (change: (loop: Loop) => Partial<Loop>) =>
    queryClient.setQueryData<Loop>(queryKey, (loop) => loop && { ...loop, ...change(loop) });

  // The stream and the durations each draw all cells again, so they wait for the first picture.
  const settled = useDebounced(!!query.data, SETTLE_MS);
  useStream(settled && query.data && !hasEnded(query.data.status) && `${route}/iterations/stream`, {
    ranges(ranges: Ranges) {
      if (queryClient.isFetching({ queryKey })) meanwhile.current.push(ranges);
      update(({ cells }) => ({ cells: withRanges(cells, ranges) }));
    },
    reset: () => void query.refetch(),
    // The status comes with the fetch after `end`; taking it here would close the stream early.
    counts: ({ total, counts }: Counts) => update(() => ({ total, counts })),
    rate: ({ per_second }: { per_second: number }) =>
      setPace((old) => ({ ...old, rates: [...old.rates, per_second].slice(-RATES_KEPT) })),
    estimate: ({ end_time }: { end_time: number | null }) =>
      setPace((old) => ({ ...old, endTime: end_time })),
    end: () => void queryClient.invalidateQueries(),
  });
  return { query, pace, settled };
}
