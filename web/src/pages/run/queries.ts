import { useQuery } from '@tanstack/react-query';
import { get, instancePath, path, runPath, stepPath } from '../../api/client';
import { useApi } from '../../api/queries';
import type { RunRef, StepProgress } from '../../api/types';
import type { Query } from '../../lib/links';
import { hasEnded } from '../../lib/status';
import type { Overview } from '../workflow/types';
import type { RunView } from './resolve';
import type { RunDetails } from './types';

/** Reads a large answer again only when `state` changes, not with each event. */
export function useAtState<T>(route: string | false, state: string, query?: Query) {
  return useQuery({
    queryKey: [route, state, query],
    queryFn: ({ signal }) => get<T>(route || '', query, signal),
    enabled: !!route,
    placeholderData: (data, previous) => (previous?.queryKey[0] === route ? data : undefined),
  });
}

/** A step that a restart did not repeat has its last attempt in an earlier run. */
export const lastAttemptPath = (run: RunRef, step: StepProgress) =>
  step.attempt
    ? `${stepPath(run, step.step_id)}/attempts/${step.attempt}`
    : instancePath(run) + path`/steps/${step.step_id}`;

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
