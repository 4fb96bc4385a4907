import { get } from '../../api/client';
import { runPath, stepPath } from '../../api/routes';
import type { RunView, StepView } from './resolve';

const runOfCall = (workflow_id: string) =>
  runPath({ workflow_id, workflow_instance_id: 1, workflow_run_id: 1 });

async function viewOfCall(view: RunView, inlineId: string, signal: AbortSignal): Promise<StepView> {
  const run = await get(`${runOfCall(inlineId)}/progress`, {}, signal);
  const [step] = run.steps;
  if (!step) throw new Error('The call has not started.');
  return { ...view, run, step, isCall: true };
}

/** Finds `load#17`, or `DRIVER:load#17`, among the calls of the run's dynamic steps. */
export async function resolveCall(view: RunView, name: string, signal: AbortSignal) {
  const query = { after: Number(name.split('#')[1]) - 1, first: 1 };
  const found: string[] = [];
  for (const { step_id } of view.run.steps.filter((step) => step.dynamic)) {
    const [call] = (await get(`${stepPath(view.run, step_id)}/calls`, query, signal)).calls;
    if (call?.workflow_id && [call.name, `${step_id}:${call.name}`].includes(name))
      found.push(call.workflow_id);
  }
  if (!found[0]) throw new Error(`This run has no call ${name}.`);
  if (found[1]) throw new Error(`Several steps have a call ${name}. Select it in the Calls tab.`);
  return viewOfCall(view, found[0], signal);
}

/** The inline workflow of a call has the call's name. */
export async function resolveInlineCall(view: RunView, inlineId: string, signal: AbortSignal) {
  const { name = '' } = (await get(runOfCall(inlineId), {}, signal)).runtime_workflow;
  return viewOfCall({ ...view, place: { ...view.place, path: [name] } }, inlineId, signal);
}
