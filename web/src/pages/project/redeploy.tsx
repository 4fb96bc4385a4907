import { useState } from 'react';
import { get, request } from '../../api/client';
import type { Deployment } from '../../api/types';
import { showDialog, warn } from '../../lib/feedback';
import { SCOPE, SCOPE_LABEL, scopeName } from '../../lib/scope';
import { ActionButton, Button } from '../../ui/actions';
import { CheckField, SelectField } from '../../ui/Field';
import { PlanDialog } from '../../ui/plan/PlanDialog';
import { countsText, DeploymentChanges } from './DeploymentChanges';
import { PROJECT_OWNER, PROJECT_ROUTE } from './project';

type Queued = 'keep' | 'move' | 'stop';

const QUEUED: [Queued, string][] = [
  ['keep', 'Keep their definitions'],
  ['move', 'Move to the new deployment'],
  ['stop', 'Stop'],
];

interface Props {
  number: number;
  /** The environment to promote from. Without it, this is a rollback. */
  from?: string;
  onClose: () => void;
}

function RedeployDialog({ number, from, onClose }: Props) {
  const [queued, setQueued] = useState<Queued>('keep');
  const [prune, setPrune] = useState(false);
  const [allowsBreaking, setAllowsBreaking] = useState(false);
  const target = from ? 'production' : SCOPE_LABEL;
  const send = (options: { dry_run?: true; expected_number?: string }, signal?: AbortSignal) => {
    const query = { ...options, number, queued, allow_breaking: allowsBreaking || undefined };
    const actions = `${PROJECT_ROUTE}/deployments/actions` as const;
    return from
      ? request('POST', `${actions}/promote`, {
          query: { ...query, from, prune },
          signal,
          inProduction: true,
        })
      : request('POST', `${actions}/rollback`, {
          query: { ...query, environment: SCOPE.environment },
          signal,
        });
  };
  const load = async ({ signal }: { signal: AbortSignal }) => {
    const plan = await send({ dry_run: true }, signal);
    const summary = `In ${target}: ${countsText(plan.counts)}`;
    return { ...plan, plan_id: String(plan.base_number), summary, warnings: plan.warnings ?? [] };
  };
  const apply = async ({ plan_id }: { plan_id?: string }) => {
    const result = await send({ expected_number: plan_id });
    warn(result.failures ?? []);
    return `Deployment ${result.number} of ${target} is ${result.status.toLowerCase()}`;
  };
  return (
    <PlanDialog
      title={
        from
          ? `Promote deployment ${number} of ${from} to production?`
          : `Roll ${target} back to deployment ${number}?`
      }
      verb={from ? 'Promote' : 'Roll back'}
      input={`${queued} ${prune}`}
      load={load}
      apply={apply}
      fields={(plan) => (
        <>
          <SelectField label="Queued runs" options={QUEUED} value={queued} onChange={setQueued} />
          {from && (
            <CheckField
              label="Remove or disable the objects whose files are gone"
              checked={prune}
              onChange={setPrune}
            />
          )}
          {plan?.needs_allow_breaking && (
            <CheckField
              label="Deploy although this breaks dependents"
              checked={allowsBreaking}
              onChange={setAllowsBreaking}
            />
          )}
        </>
      )}
      isEmpty={(plan) => !!plan.needs_allow_breaking && !allowsBreaking}
      onClose={onClose}
    >
      {(plan) => <DeploymentChanges objects={plan.changes} />}
    </PlanDialog>
  );
}

const review = (props: Omit<Props, 'onClose'>) =>
  showDialog((close) => <RedeployDialog {...props} onClose={close} />);

export const RollbackButton = ({ number }: Pick<Deployment, 'number'>) => (
  <Button
    className="small"
    requires={['edit', `project:${scopeName(SCOPE)}`]}
    onClick={() => review({ number })}
  >
    Roll back to this…
  </Button>
);

/** The plan names a number, so that a later push to the environment is not promoted unseen. */
export function PromoteButton({ from, number }: { from: string; number?: number }) {
  const run = async () => {
    const chosen =
      number ??
      (await get(`${PROJECT_ROUTE}/deployments`, { environment: from })).elements[0]?.number;
    if (!chosen) throw new Error(`${from} has no deployment to promote.`);
    return review({ from, number: chosen });
  };
  return (
    <ActionButton
      label="Promote to production…"
      className="small"
      requires={['edit', PROJECT_OWNER]}
      run={run}
    />
  );
}
