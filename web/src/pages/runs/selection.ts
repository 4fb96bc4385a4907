import { get } from '../../api/client';
import { shownId } from '../../lib/links';
import type { QueryOf } from '../../api/routes';
import type { RunSummary } from '../../api/types';
import { hasEnded } from '../../lib/status';

export const runName = (run: RunSummary) => `${shownId(run)}/${run.workflow_instance_id}`;

export const isOpenFailure = (run: RunSummary) =>
  !run.restarted &&
  !run.acknowledged &&
  (['FAILED', 'TIMED_OUT'].includes(run.status) || !!run.failed_hooks?.length);

/** Which of the selected runs each button passes to its plan. */
export const CANDIDATES = {
  RESTART: (run: RunSummary) =>
    !run.restarted && ['FAILED', 'TIMED_OUT', 'STOPPED'].includes(run.status),
  STOP: (run: RunSummary) => !hasEnded(run.status),
  ACKNOWLEDGE: isOpenFailure,
};

export const isSelectable = (run: RunSummary) =>
  Object.values(CANDIDATES).some((isCandidate) => isCandidate(run));

/** The selectable runs of a search, or nothing if they are too many to select one by one. */
export async function findSelectable(filter: QueryOf<'/runs'>) {
  const page = await get('/runs', { ...filter, first: 200 });
  return page.page_info.has_next_page ? undefined : page.elements.filter(isSelectable);
}
