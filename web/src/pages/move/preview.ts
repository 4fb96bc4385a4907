import { get, newRequestId, request } from '../../api/client';
import { runPath, workflowPath } from '../../api/routes';
import type { RunRef } from '../../api/types';
import { toast } from '../../lib/feedback';
import { userName } from '../../lib/settings';
import { hasEnded, statusOf } from '../../lib/status';
import { failureOf } from '../../lib/steps';
import { newWorkflowYaml } from '../editor/documents';
import { plainMessage, push, start, validate } from '../editor/validation';
import { readDataReport } from '../results/dataReport';
import { lastAttemptPath } from '../run/queries';

const POLL_MS = 2000;

async function isFinished(run: RunRef, waitMs: number, signal?: AbortSignal) {
  const { status } = await get(`${runPath(run)}/status`, { wait_ms: waitMs }, signal);
  return hasEnded(status);
}

interface Options {
  signal: AbortSignal;
  /** Receives the reason why the preview takes long, such as an environment that is being built. */
  onWait: (message?: string) => void;
}

async function readResult(run: RunRef, { signal, onWait }: Options) {
  while (!(await isFinished(run, POLL_MS, signal))) {
    const { reasons } = await get(`${runPath(run)}/why`, {}, signal);
    onWait(reasons[0]?.summary ?? reasons[0]?.message);
  }
  const { status, steps } = await get(`${runPath(run)}/progress`, {}, signal);
  const [step] = steps;
  if (step?.status !== 'SUCCEEDED')
    throw new Error(failureOf(step).cause ?? step?.message ?? statusOf(status).word);
  const attempt = await get(lastAttemptPath(run, step), {}, signal);
  return readDataReport(attempt.artifacts?.tutti_data);
}

async function deleteWorkflow(id: string, run?: RunRef) {
  try {
    if (run && !(await isFinished(run, 1))) {
      await request('PUT', `${workflowPath(id)}/actions/stop`);
      await isFinished(run, 60_000);
    }
    await request('DELETE', workflowPath(id));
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
    retry: { errors: 0, platform: 0 },
    copy: { from, preview: true },
  };
  const text = newWorkflowYaml({ id, owner: userName.get(), jobs: [{ job }] });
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
