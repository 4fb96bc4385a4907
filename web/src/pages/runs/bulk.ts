import { instancePath, newRequestId, request, runPath } from '../../api/client';
import { confirm } from '../../lib/feedback';
import { count, plural } from '../../lib/format';
import { hasEnded } from '../../lib/status';
import type { ListedRun } from '../home/types';

export const runName = (run: ListedRun) => `${run.workflow_id}/${run.workflow_instance_id}`;

export const BULK_ACTIONS = {
  Restart: {
    appliesTo: (run: ListedRun) =>
      !run.restarted && ['FAILED', 'TIMED_OUT', 'STOPPED'].includes(run.status),
    effect: 'Each run restarts with its own version and keeps its successful steps.',
    done: 'Restarted',
    apply: (run: ListedRun) =>
      request('POST', `${instancePath(run)}/actions/restart`, {
        body: { restart_policy: 'RESTART_FROM_INCOMPLETE', request_id: newRequestId() },
      }),
  },
  Stop: {
    appliesTo: (run: ListedRun) => !hasEnded(run.status),
    effect: 'Steps in progress are stopped. Successful steps are kept for a restart.',
    done: 'Stopping',
    apply: (run: ListedRun) => request('PUT', `${runPath(run)}/actions/stop`),
  },
};

export type BulkVerb = keyof typeof BULK_ACTIONS;

export function confirmBulk(verb: BulkVerb, runs: ListedRun[]) {
  return confirm({
    title: `${verb} ${plural(runs.length, 'run')}?`,
    text: `${BULK_ACTIONS[verb].effect} The runs: ${runs.map(runName).join(', ')}.`,
    verb,
  });
}

/** Continues after a run that the server rejects, and returns the errors. */
export async function applyBulk(verb: BulkVerb, runs: ListedRun[]) {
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
