import { get, newRequestId, path, request, runPath } from '../../api/client';
import type { Progress, Reason, RunRef } from '../../api/types';
import { toast } from '../../lib/feedback';
import { plain } from '../../lib/plain';
import { userName } from '../../lib/settings';
import { hasEnded, statusOf } from '../../lib/status';
import { toYaml } from '../editor/documents';
import { plainMessage, push, start, validate } from '../editor/validation';
import { readDataReport } from '../results/dataReport';
import { lastAttemptPath } from '../run/queries';
import type { Attempt } from '../run/types';

const POLL_MS = 2000;

async function isFinished(run: RunRef, waitMs: number, signal?: AbortSignal) {
  const { status } = await get<{ status: string }>(
    `${runPath(run)}/status`,
    { wait_ms: waitMs },
    signal,
  );
  return hasEnded(status);
}

interface Options {
  signal: AbortSignal;
  /** Receives the reason why the preview takes long, such as an environment that is being built. */
  onWait: (message?: string) => void;
}

async function readResult(run: RunRef, { signal, onWait }: Options) {
  while (!(await isFinished(run, POLL_MS, signal))) {
    const { reasons } = await get<{ reasons: Reason[] }>(`${runPath(run)}/why`, {}, signal);
    onWait(reasons[0]?.summary ?? reasons[0]?.message);
  }
  const { status, steps } = await get<Progress>(`${runPath(run)}/progress`, {}, signal);
  const [step] = steps;
  if (step?.status !== 'SUCCEEDED')
    throw new Error(step?.fields?.cause ?? plain(step?.message ?? statusOf(status).word));
  const attempt = await get<Attempt>(lastAttemptPath(run, step), {}, signal);
  return readDataReport(attempt.artifacts?.tutti_data);
}

async function deleteWorkflow(id: string, run?: RunRef) {
  try {
    if (run && !(await isFinished(run, 1))) {
      await request('PUT', path`/workflows/${id}/actions/stop`);
      await isFinished(run, 60_000);
    }
    await request('DELETE', path`/workflows/${id}`);
  } catch {
    toast(`Could not delete the temporary workflow ${id}`);
  }
}

/**
 * Reads the first rows of a source in a temporary workflow, so that the preview has the same
 * permissions, sandbox and drivers as the real step. Its id starts with `workflow`, which keeps it
 * in the same namespace.
 */
export async function previewSource(workflow: string, from: object, options: Options) {
  const id = `${workflow}-preview-${newRequestId().slice(0, 8)}`;
  const job = {
    id: 'preview',
    timeout: '10min',
    retry_policy: { error_retry_limit: 0, platform_retry_limit: 0 },
    copy: { from, preview: true },
  };
  const text = toYaml({ workflow: { id, owner: userName.get(), jobs: [{ job }] } });
  const { errors } = await validate(text, options.signal);
  if (errors.length) throw new Error(errors.map(plainMessage).join('. '));
  const version = await push(text);
  let run: RunRef | undefined;
  try {
    run = await start(version);
    return await readResult(run, options);
  } finally {
    await deleteWorkflow(id, run);
  }
}
