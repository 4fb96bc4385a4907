import { useState, type MouseEvent } from 'react';
import { request } from '../../api/client';
import type { Input, QueryOf } from '../../api/routes';
import { scopedFilter } from '../../api/scoping';
import type { BulkAction, BulkActionKind, BulkPlan, RunRef } from '../../api/types';
import { showDialog } from '../../lib/feedback';
import { Dialog } from '../../ui/Dialog';
import { CheckField } from '../../ui/Field';
import { PlanDialog } from '../../ui/plan/PlanDialog';
import { BulkItems } from './BulkItems';
import { bulkHref, BulkProgress, bulkTitle, verbOf } from './BulkProgress';

interface BulkRequest {
  action: BulkActionKind;
  runs?: RunRef[];
  workflows?: string[];
  /** The query of a list. The server selects what matches, however many. */
  filter?: QueryOf<'/runs'> | QueryOf<'/workflows/actions/pause', 'PUT'>;
  onStored?: () => void;
}

function ProgressDialog({ id, onClose }: { id: number; onClose: () => void }) {
  const title = `Bulk action ${id}`;
  const closeForLink = ({ target }: MouseEvent) => (target as Element).closest('a') && onClose();
  return (
    <Dialog label={title} className="ask plan" onClose={onClose}>
      <div className="form" onClick={closeForLink}>
        <h2>{title}</h2>
        <BulkProgress id={id} />
        <footer>
          <div className="row buttons">
            <p className="note grow">
              The action continues if you leave. You find it under{' '}
              <a href={bulkHref(id)}>Bulk actions</a>.
            </p>
            <button className="btn primary" onClick={onClose}>
              Close
            </button>
          </div>
        </footer>
      </div>
    </Dialog>
  );
}

/** The `load` and `apply` of the plan dialog for a bulk action. */
export const bulkRequests = (
  body: Input<'/bulk-actions', 'POST'>['body'],
  onStored?: () => void,
) => ({
  load: ({ signal }: { signal: AbortSignal }) =>
    request('POST', '/bulk-actions', {
      query: { dry_run: true },
      body,
      signal,
    }) as Promise<BulkPlan>,
  apply: async ({ plan_id, request_id }: { plan_id?: string; request_id: string }) => {
    const { bulk_action_id: id } = (await request('POST', '/bulk-actions', {
      query: { plan_id },
      body: { ...body, request_id },
    })) as BulkAction;
    onStored?.();
    showDialog((close) => <ProgressDialog id={id} onClose={close} />);
    return `Started bulk action ${id}`;
  },
});

function BulkDialog(props: BulkRequest & { onClose: () => void }) {
  const { action, runs, workflows, filter, onStored, onClose } = props;
  const fields = scopedFilter(filter);
  const conditions = Object.entries(fields).filter(([, value]) => [value].flat().some(Boolean));
  const [takesActive, setTakesActive] = useState(action === 'RESTART');
  const body = {
    action,
    workflows,
    filter: filter && { all: true, ...Object.fromEntries(conditions) },
    runs: runs?.map(({ workflow_id, workflow_instance_id, workflow_run_id }) => ({
      workflow_id,
      workflow_instance_id,
      workflow_run_id,
    })),
    // Unlike `active`, this also exists for a disabled workflow.
    version: takesActive ? 'default' : undefined,
  };
  const requests = bulkRequests(body, onStored);
  return (
    <PlanDialog<BulkPlan>
      title={
        filter
          ? `${verbOf(action)} all that match?`
          : `${bulkTitle({ action, item_count: (runs ?? workflows ?? []).length })}?`
      }
      verb={verbOf(action)}
      input={String(takesActive)}
      fields={() =>
        action === 'RESTART' && (
          <CheckField
            label="Use the active version of each workflow"
            checked={takesActive}
            onChange={setTakesActive}
          />
        )
      }
      {...requests}
      // The unfinished runs of a filter change all the time, so no plan of theirs would hold.
      apply={(ids) =>
        requests.apply(filter && action === 'STOP' ? { request_id: ids.request_id } : ids)
      }
      isEmpty={({ counts, unplanned_count }) =>
        !counts.pending && !counts.waiting && !unplanned_count
      }
      onClose={onClose}
    >
      {(plan) => <BulkItems items={plan.items} isPlan />}
    </PlanDialog>
  );
}

/** Shows the plan of a bulk action, and then its progress. */
export const reviewBulk = (bulk: BulkRequest) =>
  showDialog((close) => <BulkDialog {...bulk} onClose={close} />);
