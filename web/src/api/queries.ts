import { keepPreviousData, QueryClient, useQuery } from '@tanstack/react-query';
import type { Query } from '../lib/links';
import { createStore, useStore } from '../lib/store';
import { get, isForbidden } from './client';

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: { retry: false, networkMode: 'always', refetchOnWindowFocus: false, gcTime: 60_000 },
  },
});

export const paused = createStore(false);

interface Options {
  query?: Query;
  /**
   * Which events renew the answer: those of one workflow, all (true) or none (false).
   * The default is the workflow in the route, else all.
   */
  live?: string | boolean;
  /** Also renews it by the clock, for what no event announces. */
  everyMs?: number | false;
  /** Shows the former answer while that for a new route or query is on its way. */
  keep?: boolean;
}

/** Reads a route and keeps the answer current. Without a route it reads nothing. */
export function useApi<T>(
  route: string | false | undefined,
  { query, live, everyMs, keep }: Options = {},
) {
  const isPaused = useStore(paused);
  const target = route || '';
  return useQuery({
    queryKey: [target, query],
    queryFn: ({ signal }) => get<T>(target, query, signal),
    enabled: !!route,
    meta: { live: live ?? /^\/workflows\/(?!maestro_|steps\/)([^/]+)/.exec(target)?.[1] ?? true },
    refetchInterval: ({ state }) => !isPaused && !isForbidden(state.error) && everyMs,
    placeholderData: keep ? keepPreviousData : undefined,
  });
}
