import { useQuery } from '@tanstack/react-query';
import { ENVIRONMENT } from '../lib/scope';
import { get, request } from './client';
import { segment, type Result } from './routes';
import type { WorkflowOverviewResponse } from './types';

// Secrets and connections: lists that are sorted by name and filtered by a prefix.

type RecordRoute = '/secrets' | '/connections';

const PAGES_MAX = 10;

/** The connections that the class of the environment provides, under the names that steps use. */
async function classConnections(signal: AbortSignal) {
  const environment = await get(`/environments/${segment(ENVIRONMENT)}`, {}, signal);
  const found = Object.entries(environment.class?.connections ?? {}).map(async ([name, prefix]) => {
    const options = { query: { prefix, first: 1 }, signal, inProduction: true };
    const [shared] = (await request('GET', '/connections', options)).elements;
    return shared?.name === prefix ? [{ ...shared, name }] : [];
  });
  return (await Promise.all(found)).flat();
}

/** The first 2,000 records, for a form to choose from. */
export const useRecords = <R extends RecordRoute>(route: R) =>
  useQuery({
    queryKey: [route, 'all'],
    queryFn: async ({ signal }) => {
      const records: Result<R>['elements'][number][] = [];
      let cursor: string | null | undefined;
      for (let i = 0; i < PAGES_MAX; i++) {
        const query = { first: 200, cursor };
        const page = await get<RecordRoute>(route, query, signal);
        records.push(...page.elements);
        if (!page.page_info.has_next_page) break;
        cursor = page.page_info.end_cursor;
      }
      if (ENVIRONMENT && route === '/connections')
        records.push(...(await classConnections(signal)));
      return records;
    },
  });

export async function findRecord(route: RecordRoute, name: string) {
  const [record] = (await get(route, { prefix: name, first: 1 })).elements;
  return record?.name === name ? record : undefined;
}

export interface RecordVersion {
  version: number;
  /** Tells the record from a later one with the same name and version. */
  modify_time?: number;
}

/** The precondition that a record is still as it was read, or still does not exist. */
export const ifUnchanged = (record?: RecordVersion) => ({
  expected_version: record?.version ?? 0,
  expected_modify_time: record?.modify_time,
});

export type RecordPrecondition = ReturnType<typeof ifUnchanged>;

/** The same for a workflow. `version` is its latest or its active one, as the route requires. */
export const ifWorkflowUnchanged = (overview: WorkflowOverviewResponse, version = 0) =>
  ifUnchanged({ version, modify_time: overview.properties_snapshot.create_time });
