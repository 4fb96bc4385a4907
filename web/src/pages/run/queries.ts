import { useQuery } from '@tanstack/react-query';
import { get, path, runPath } from '../../api/client';
import { useApi } from '../../api/queries';
import { hasEnded } from '../../lib/status';
import type { Overview } from '../workflow/types';
import type { RunView } from './resolve';
import type { RunDetails } from './types';

/** Reads a large answer again only when `state` changes, not with each event. */
export function useAtState<T>(route: string | false, state: string) {
  return useQuery({
    queryKey: [route, state],
    queryFn: ({ signal }) => get<T>(route || '', {}, signal),
    enabled: !!route,
    placeholderData: (data, query) => (query?.queryKey[0] === route ? data : undefined),
  });
}

export const useDetails = ({ run }: RunView) => useAtState<RunDetails>(runPath(run), run.status);

/** The version that new runs get, if it is newer than this run's and a restart can change to it. */
export function useNewerVersion(view: RunView) {
  const own = useDetails(view).data?.workflow_version_id;
  const current = useApi<Overview>(path`/workflows/${view.place.workflow}/overview`).data
    ?.default_version_id;
  return own && current && current > own && hasEnded((view.loop ?? view).run.status)
    ? current
    : undefined;
}
