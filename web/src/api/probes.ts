import { get, request } from './client';
import { instancePath, runPath, workflowPath } from './routes';
import type { PreviewRequest, RunRef } from './types';

const POLL_MS = 2000;

export interface ProbeOptions {
  signal: AbortSignal;
  /** Receives the reason why it takes long, such as an environment that is being built. */
  onWait: (message?: string) => void;
}

/** The server removes the run by itself. A stop only frees its slot sooner. */
async function resultOf(run: RunRef, { signal, onWait }: ProbeOptions) {
  try {
    for (;;) {
      await get(`${runPath(run)}/status`, { wait_ms: POLL_MS }, signal);
      const result = await get(`${instancePath(run)}/test-result`, {}, signal);
      if (result.finished) return result;
      onWait(result.message);
    }
  } catch (error) {
    if (signal.aborted)
      await request('PUT', `${instancePath(run)}/actions/stop`).catch(() => undefined);
    throw error;
  }
}

/** Logs in to a connection from a node, as a step of the user would. */
export const testConnection = async (name: string, options: ProbeOptions) =>
  resultOf(await request('POST', '/connections/actions/test', { query: { name } }), options);

/** Reads the first rows of a source, as a Copy step in `workflow` would. */
export const previewSource = async (
  workflow: string,
  body: PreviewRequest,
  options: ProbeOptions,
) =>
  resultOf(await request('POST', `${workflowPath(workflow)}/actions/preview`, { body }), options);
