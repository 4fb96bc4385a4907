import { get } from './client';
import type { PagedRoute, QueryOf } from './routes';
import type { Paged, PageInfo } from './types';

interface Limits {
  requests: number;
  /** The total that is requested, for routes that have `first`. */
  elements?: number;
  signal: AbortSignal;
}

type PartialPage = Paged<unknown> & { missing_shards?: number[] };

/** Merges all pages of a route whose response is not a plain list. */
export async function mergeAllPages<T extends { page_info?: PageInfo }>(
  read: (cursor?: string | null) => Promise<T>,
  merge: (first: T, next: T) => T,
) {
  let all = await read();
  while (all.page_info?.has_next_page) all = merge(all, await read(all.page_info.end_cursor));
  return all;
}

/** Joins consecutive pages. If a limit ends them, the result has a next page. */
export async function readPages<R extends PagedRoute>(
  route: R,
  query: NoInfer<QueryOf<R>>,
  { requests, elements, signal }: Limits,
) {
  const size = (read: number) => elements && Math.min(elements - read, 200);
  const result = await get(route, { ...query, first: size(0) }, signal);
  const page: PartialPage = result;
  for (let i = 1; i < requests; i++) {
    const first = size(page.elements.length);
    if (first === 0 || !page.page_info.has_next_page) break;
    const cursor = page.page_info.end_cursor;
    const next: PartialPage = await get(route, { ...query, first, cursor }, signal);
    page.elements.push(...next.elements);
    page.page_info = next.page_info;
    page.missing_shards ??= next.missing_shards;
  }
  return result;
}
