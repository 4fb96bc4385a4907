import { useRef, useState } from 'react';
import { perform } from '../../api/actions';
import { ApiError, newRequestId, request } from '../../api/client';
import { versionPath } from '../../api/routes';
import type { Params, WorkflowDefinition } from '../../api/types';
import { moment } from '../../lib/format';
import { runHref, workflowHref } from '../../lib/links';
import { readRunParams, type Texts } from '../../lib/params';
import { everyMorning, scheduleZone } from '../../lib/schedule';
import { timeZone } from '../../lib/settings';
import { navigate } from '../../lib/url';
import { chosenInstant, missingTimeText, runTimeParams, type RunTime } from './runTime';
import { brokenValidators } from './validators';

export interface StartValues {
  texts?: Texts;
  time?: RunTime;
  /** When the run starts. Empty for now. */
  startTime?: RunTime;
}

/** The state and the requests of the start form. */
export function useStart(
  { workflow, metadata }: WorkflowDefinition,
  params: Params,
  initial?: StartValues,
) {
  const { id } = workflow;
  const form = useRef<HTMLFormElement>(null);
  // The same values keep their request id, so a second click starts no second run.
  const [draft, setDraft] = useState(() => ({
    texts: initial?.texts ?? {},
    time: initial?.time,
    startTime: initial?.startTime,
    requestId: newRequestId(),
  }));
  // The schedule can change while the form is open.
  const time = draft.time ?? { text: '', zone: scheduleZone(workflow) };
  const startTime = draft.startTime ?? {
    text: '',
    zone: timeZone.get() || everyMorning().timezone,
  };
  const [problems, setProblems] = useState<{ fields?: Texts; refusal?: unknown }>({});
  const { values, errors } = readRunParams(params, draft.texts);
  const onError = (refusal: unknown) => {
    const name = refusal instanceof ApiError && refusal.body.fields?.param;
    if (typeof name !== 'string' || params[name]?.type === 'MAP') return setProblems({ refusal });
    setProblems({ fields: { [name]: (refusal as ApiError).message } });
  };
  const submit = async (run: () => Promise<string>) => {
    const fields = { ...errors, ...(await brokenValidators(workflow, values)) };
    setProblems({ fields });
    if (!Object.keys(fields).length) await perform({ run, onError });
  };
  const readBody = async () => ({
    initiator: { type: 'manual' as const },
    run_params: { ...(await runTimeParams(workflow, time)), ...values },
  });
  const start = async () => {
    const run = await request('POST', `${versionPath(id, 'default')}/actions/start`, {
      query: {
        existing_ids: true,
        validate: true,
        expected_version: metadata.workflow_version_id,
      },
      body: { ...(await readBody()), request_id: draft.requestId },
    });
    // The answer to a second click must not fetch the user back.
    if (form.current) navigate(runHref(run));
    return `Started ${id}/${run.workflow_instance_id}`;
  };
  const startLater = async () => {
    const instant = chosenInstant(startTime);
    if (instant === undefined) throw new Error(missingTimeText(startTime));
    await request('POST', `${versionPath(id, 'default')}/actions/start-later`, {
      query: { start_time: String(instant), validate: true },
      body: { ...(await readBody()), request_id: draft.requestId },
    });
    if (form.current) navigate(workflowHref(id));
    return `${id} starts at ${moment(instant)}`;
  };
  const evaluate = async () => {
    await request('POST', `${versionPath(id, 'default')}/actions/validate-start`, {
      body: await readBody(),
    });
    return 'The params are valid; nothing was started';
  };
  return {
    form,
    texts: draft.texts,
    time,
    startTime,
    values,
    problems,
    change: (changes: StartValues) => setDraft({ ...draft, ...changes, requestId: newRequestId() }),
    start: () => void submit(startTime.text ? startLater : start).catch(onError),
    // A date without its time has no value, and would be checked as a run for now.
    evaluate: () => void (form.current?.reportValidity() && submit(evaluate).catch(onError)),
  };
}
