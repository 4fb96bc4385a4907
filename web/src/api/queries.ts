import {
  keepPreviousData,
  QueryClient,
  queryOptions,
  skipToken,
  useQuery,
  type FetchQueryOptions,
  type QueryFilters,
  type QueryKey,
  type UseQueryResult,
} from '@tanstack/react-query';
import { useEffect, useRef } from 'react';
import { STORED_PREFIX } from '../lib/scope';
import type { QueryOf, Result, Route } from './routes';
import { createStore, useStore } from '../lib/store';
import { get, isForbidden } from './client';

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: { retry: false, networkMode: 'always', refetchOnWindowFocus: false, gcTime: 60_000 },
  },
});

/** An answer that was read ahead of its page is not asked for again within this time. */
export const FRESH_MS = 1000;

export const paused = createStore(false);

/**
 * Asks for an answer that is neither cached nor on its way. `useQuery` asks only once its page has
 * been rendered and laid out, which takes longer than most answers.
 */
export function askEarly<T, Key extends QueryKey>(options: FetchQueryOptions<T, Error, T, Key>) {
  return queryClient.getQueryState(options.queryKey)
    ? undefined
    : queryClient.prefetchQuery(options);
}

function renewMatching(filters: QueryFilters) {
  // The client lets a first read go on and takes it for fresh, though it may predate the change.
  for (const query of queryClient
    .getQueryCache()
    .findAll({ ...filters, fetchStatus: 'fetching' })) {
    const again = () => queryClient.invalidateQueries({ queryKey: query.queryKey, exact: true });
    if (query.state.data === undefined) void query.promise?.then(again, () => undefined);
  }
  void queryClient.invalidateQueries(filters);
}

const renewRoutes = (prefix: string) =>
  renewMatching({ predicate: ({ queryKey }) => String(queryKey[0]).startsWith(prefix) });

const changeTime = createStore(0);

/** Reads all answers again after a change. */
export function renewAll() {
  renewMatching({});
  changeTime.set(Date.now());
}

/** Whether a query still shows the state from before the user's last change. */
export function useIsRenewing({ isFetching, dataUpdatedAt }: UseQueryResult) {
  return useStore(changeTime) >= dataUpdatedAt && isFetching;
}

/**
 * Reads the answers whose routes begin with `prefix` once more when `ended` becomes true. The clock
 * stops renewing them then, and the last one may predate the end.
 */
export function useLastRead(prefix: string, ended: boolean, endedAtFirst = ended) {
  const endedBefore = useRef(endedAtFirst);
  useEffect(() => {
    if (ended && !endedBefore.current) renewRoutes(prefix);
    endedBefore.current = ended;
  }, [prefix, ended]);
}

/** Reads the routes that start with `prefix` again when a known `state` changes. */
export function useRenewOnChange(prefix: string, state?: string) {
  const previous = useRef(state);
  useEffect(() => {
    if (previous.current && state !== previous.current) renewRoutes(prefix);
    previous.current = state;
  }, [prefix, state]);
}

interface Options<R extends Route> {
  query?: QueryOf<R>;
  /**
   * Which events renew the answer: those of one workflow, all (true) or none (false).
   * The default is the workflow in the route, else all.
   */
  live?: string | boolean;
  /** Also renews it by the clock, for what no event announces. */
  everyMs?: number | false;
  /** Shows the former answer while that for a new route or query is on its way. */
  keep?: boolean;
  /** For so long a cached answer is not read again when a page begins to show it. */
  freshMs?: number;
}

const workflowIn = (route: string) =>
  /^\/workflows\/(?!maestro_|steps\/)([^/]+)/.exec(route)?.[1]?.replace(STORED_PREFIX, '');

export const apiQuery = <R extends Route>(route: R, { query, live }: NoInfer<Options<R>> = {}) =>
  queryOptions({
    queryKey: [route, query],
    queryFn: ({ signal }) => get(route, query, signal),
    meta: { live: live ?? workflowIn(route) ?? true },
  });

/** Reads a route and keeps the answer current. Without a route it reads nothing. */
export function useApi<R extends Route>(
  route: R | false | undefined,
  options: NoInfer<Options<R>> = {},
) {
  const isPaused = useStore(paused);
  const query = route ? apiQuery(route, options) : undefined;
  if (query) void askEarly(query);
  return useQuery<Result<R>>({
    queryKey: query?.queryKey ?? [],
    queryFn: route ? ({ signal }) => get(route, options.query, signal) : skipToken,
    meta: query?.meta,
    staleTime: options.freshMs,
    refetchInterval: ({ state }) => !isPaused && !isForbidden(state.error) && options.everyMs,
    placeholderData: options.keep ? keepPreviousData : undefined,
  });
}
