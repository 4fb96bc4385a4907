import { useQuery } from '@tanstack/react-query';
import { get } from '../../api/client';
import type { QueryOf } from '../../api/routes';
import type { WorkflowListEntry } from '../../api/types';
import { nameOf } from '../../lib/users';

const PAGE_SIZE = 200;
const PAGES_MAX = 5;

export const ownerOf = ({ owner }: WorkflowListEntry) => nameOf(owner);

/** Workflows with a smaller key come first, and those without a key come last. */
type SortKey = (workflow: WorkflowListEntry) => number | undefined;

export const SORT_ORDERS = new Map<string, [label: string, SortKey]>([
  ['last', ['Most recent run first', ({ runs: [run] = [] }) => run && -run.create_time]],
  [
    'duration',
    [
      'Longest last run first',
      ({ runs: [run] = [] }) =>
        run?.start_time && run.end_time ? run.start_time - run.end_time : undefined,
    ],
  ],
  [
    'failures',
    [
      'Most failures first',
      ({ runs = [] }) => -runs.filter(({ status }) => /^(FAILED|TIMED_OUT)/.test(status)).length,
    ],
  ],
  ['next', ['Next start first', (each) => (each.paused ? undefined : each.next_execution_time)]],
]);

/** The server lists workflows by ID only, so this reads up to 1,000 of them and sorts those. */
export const useSortedWorkflows = (filter: QueryOf<'/workflows'>, key: SortKey | undefined) =>
  useQuery({
    queryKey: ['/workflows', 'sorted', filter],
    enabled: !!key,
    queryFn: async ({ signal }) => {
      const read = (cursor?: string | null) =>
        get('/workflows', { ...filter, first: PAGE_SIZE, cursor }, signal);
      const all = await read();
      for (let i = 1; i < PAGES_MAX && all.page_info.has_next_page; i++) {
        const next = await read(all.page_info.end_cursor);
        all.elements.push(...next.elements);
        all.page_info = next.page_info;
      }
      return all;
    },
    select: (page) => {
      const rank = (workflow: WorkflowListEntry) => key?.(workflow) ?? Number.MAX_SAFE_INTEGER;
      return { ...page, elements: page.elements.toSorted((a, b) => rank(a) - rank(b)) };
    },
  });
