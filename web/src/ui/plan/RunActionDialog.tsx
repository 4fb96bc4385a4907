import { useState, type ReactNode } from 'react';
import type { ActionPlan, VersionOffer } from '../../api/types';
import { showDialog } from '../../lib/feedback';
import { toJson } from '../../lib/json';
import { CheckField } from '../Field';
import { keepableSteps } from './keepableSteps';
import { PlanDialog } from './PlanDialog';
import { RunPlanView } from './RunPlanView';

/** The run and attempt that the page showed. */
export interface Shown {
  expected_run_id?: number;
  expected_attempt_id?: number;
}

export interface RunAction {
  title: string;
  verb: string;
  shown: Shown;
  /** For a restart: the version to offer, if the page knows it. Otherwise the plan names it. */
  version?: number;
  /** Sends the dry run and the action. Only a restart has a use for `restart`. */
  send: (
    options: { query: Shown & { dry_run?: boolean; plan_id?: string }; signal?: AbortSignal },
    restart: { version?: number; keep?: string[]; request_id?: string },
  ) => Promise<unknown>;
  /** Gets the response of the action, and returns the text of the toast. */
  done: (response: unknown) => string;
  regardless?: string;
}

interface Props extends RunAction {
  /** What `fields` has set, or null while that is invalid. */
  input?: unknown;
  fields?: (plan?: ActionPlan) => ReactNode;
  onClose: () => void;
}

/** A restart uses the version that new runs get, unless the user keeps that of the run. */
export function RunActionDialog({ shown, send, done, input, fields, ...props }: Props) {
  const [offered, setOffered] = useState<Partial<VersionOffer>>({ version_id: props.version });
  const [usesOffered, setUsesOffered] = useState(true);
  const version = usesOffered ? offered.version_id : undefined;
  const [kept, setKept] = useState<string[]>([]);
  const keep = kept.length ? kept : undefined;
  async function load({ asShown, signal }: { asShown: boolean; signal: AbortSignal }) {
    const options = { query: { dry_run: true, ...(asShown && shown) }, signal };
    const plan = (await send(options, { version, keep })) as ActionPlan;
    if (offered.version_id || !plan.version_offer) return plan;
    setOffered(plan.version_offer);
    return (await send(options, { version: plan.version_offer.version_id, keep })) as ActionPlan;
  }
  return (
    <PlanDialog<ActionPlan>
      {...props}
      input={input === null ? null : toJson([input, usesOffered, kept])}
      fields={(plan) => (
        <>
          {fields?.(plan)}
          {!!offered.version_id && (
            <CheckField
              label={
                offered.label ??
                `Use ${offered.version_id === plan?.active_version_id ? 'the active ' : ''}version ${offered.version_id}`
              }
              checked={usesOffered}
              onChange={setUsesOffered}
            />
          )}
          {keepableSteps(plan?.run, kept).map((id) => (
            <CheckField
              key={id}
              label={`Keep the finished work of ${id}`}
              checked={kept.includes(id)}
              onChange={(keeps) =>
                setKept(keeps ? [...kept, id] : kept.filter((other) => other !== id))
              }
            />
          ))}
        </>
      )}
      load={load}
      apply={async ({ plan_id, request_id }) =>
        done(await send({ query: plan_id ? { plan_id } : shown }, { version, keep, request_id }))
      }
      isEmpty={(plan) => !plan.run && !plan.stopped_run_count}
    >
      {(plan) => <RunPlanView plan={plan} />}
    </PlanDialog>
  );
}

/** Shows the plan of an action on a run, and lets the user apply it. */
export const reviewAction = (action: RunAction) =>
  showDialog((close) => <RunActionDialog {...action} onClose={close} />);
