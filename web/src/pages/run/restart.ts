import { newRequestId, request } from '../../api/client';
import type { InstancePath, LatestStepPath } from '../../api/routes';
import type { Params, RunPolicy } from '../../api/types';
import { placeHref, placeName, type Place } from '../../lib/links';
import { navigate } from '../../lib/url';

/** Restarts the instance or step at `route`, and goes to the latest run of `place`. */
export async function restart(
  route: InstancePath | LatestStepPath,
  place: Place,
  options: {
    version?: number;
    restart_policy?: RunPolicy;
    run_params?: Params;
    step_run_params?: Params;
  } = {},
) {
  await request('POST', `${route}/actions/restart`, {
    body: { restart_policy: 'RESTART_FROM_INCOMPLETE', request_id: newRequestId(), ...options },
  });
  navigate(placeHref({ ...place, run: undefined }));
  return `Restarted ${placeName(place)}${options.version ? ` with version ${options.version}` : ''}`;
}
