import { get, newRequestId, request } from '../../api/client';
import { instancePath, runPath, type QueryOf } from '../../api/routes';
import type { RunSummary } from '../../api/types';
import { confirm } from '../../lib/feedback';
import { count, plural } from '../../lib/format';
import { hasEnded } from '../../lib/status';

const NAMES_SHOWN = 50;
const SEARCH_REQUESTS_MAX = 50;
export const SELECTION_MAX = 1000;

export const runName = (run: RunSummary) => `${run.workflow_id}/${run.workflow_instance_id}`;

export const isOpenFailure = (run: RunSummary) =>
  !run.restarted &&
  !run.acknowledged &&
  (['FAILED', 'TIMED_OUT'].includes(run.status) || !!run.failed_hooks?.length);

export const BULK_ACTIONS = {
  Restart: {
    appliesTo: (run: RunSummary) =>
      !run.restarted && ['FAILED', 'TIMED_OUT', 'STOPPED'].includes(run.status),
    effect: 'Each run restarts with its own version and keeps its successful steps.',
    done: 'Restarted',
    apply: (run: RunSummary) =>
      request('POST', `${instancePath(run)}/actions/restart`, {
        body: { restart_policy: 'RESTART_FROM_INCOMPLETE', request_id: newRequestId() },
      }),
  },
  Stop: {
    appliesTo: (run: RunSummary) => !hasEnded(run.status),
    effect: 'Steps in progress are stopped. Successful steps are kept for a restart.',
    done: 'Stopping',
    apply: (run: RunSummary) => request('PUT', `${runPath(run)}/actions/stop`),
  },
  Acknowledge: {
    appliesTo: isOpenFailure,
    effect: 'The runs keep their status, but no longer appear under Needs attention.',
    done: 'Acknowledged',
    apply: (run: RunSummary) => request('PUT', `${runPath(run)}/actions/acknowledge`),
  },
};

export type BulkVerb = keyof typeof BULK_ACTIONS;

export const isSelectable = (run: RunSummary) =>
  Object.values(BULK_ACTIONS).some(({ appliesTo }) => appliesTo(run));

/** The selectable runs on all pages of a search. `complete` is false if a limit ended the search. */
export async function findSelectable(filter: QueryOf<'/runs'>) {
  const runs: RunSummary[] = [];
  let cursor: string | null | undefined;
  for (let i = 0; i < SEARCH_REQUESTS_MAX && runs.length < SELECTION_MAX; i++) {
    const first = Math.min(200, SELECTION_MAX - runs.length);
    const page = await get('/runs', { ...filter, first, cursor });
    runs.push(...page.elements.filter(isSelectable));
    if (!page.page_info.has_next_page) return { runs, complete: true };
    cursor = page.page_info.end_cursor;
  }
  return { runs, complete: false };
}

export function confirmBulk(verb: BulkVerb, runs: RunSummary[]) {
  const names = runs.slice(0, NAMES_SHOWN).map(runName).join(', ');
  const rest = runs.length > NAMES_SHOWN ? ` and ${count(runs.length - NAMES_SHOWN)} more` : '';
  return confirm({
    title: `${verb} ${plural(runs.length, 'run')}?`,
    text: `${BULK_ACTIONS[verb].effect} The runs: ${names}${rest}.`,
    verb,
  });
}

/** Continues after a run that the server rejects, and returns the errors. */
export async function applyBulk(verb: BulkVerb, runs: RunSummary[]) {
  const { apply, done } = BULK_ACTIONS[verb];
  const errors: string[] = [];
  // Stopping starts with the newest, so that no queued run starts in the slot of a stopped one.
  const direction = verb === 'Stop' ? -1 : 1;
  const ordered = runs.toSorted(
    (a, b) => direction * (a.workflow_instance_id - b.workflow_instance_id),
  );
  for (const run of ordered)
    await apply(run).catch((error: Error) => errors.push(`${runName(run)}: ${error.message}`));
  const message = errors.length
    ? `${done} ${count(runs.length - errors.length)} of ${plural(runs.length, 'run')}`
    : `${done} ${plural(runs.length, 'run')}`;
  return { message, errors };
}
