import type { CatalogWorkflow } from '../../api/types';
import { count, plural } from '../../lib/format';
import { workflowHref } from '../../lib/links';
import { SCOPE_LABEL } from '../../lib/scope';
import { Dialog } from '../../ui/Dialog';
import { Warnings } from '../../ui/Warnings';
import type { Target } from '../new/jobForm';
import { LoadPlan } from './LoadPlan';
import { usePreview, type Load } from './usePreview';
import { useTargetState, type TargetState } from './useTargetState';

const WORKFLOWS_NAMED = 5;

function effectOf({ mode, where }: Target, { busy, isNew, total, matching }: TargetState) {
  if (busy) return 'Checking…';
  if (isNew) return 'None: the table is new';
  if (mode === 'append') return 'Kept';
  if (mode === 'merge') return 'Overwritten if the source has the same key';
  if (total === 0) return 'None: the table is empty';
  const rows = total === undefined ? 'rows' : plural(total, 'row');
  if (!where) return total === 1 ? 'Deletes the only row' : `Deletes all ${rows}`;
  return `Deletes ${matching === undefined ? 'those' : count(matching)} of the ${rows}, where ${where}`;
}

function Workflows({ label, workflows }: { label: string; workflows: CatalogWorkflow[] }) {
  if (!workflows.length) return null;
  return (
    <div>
      <dt>{label}</dt>
      <dd>
        {workflows.slice(0, WORKFLOWS_NAMED).map(({ workflow_id, owner }) => (
          <p key={workflow_id}>
            <a className="link" href={workflowHref(workflow_id)} target="_blank">
              {workflow_id}
            </a>{' '}
            <span className="note">owner {owner}</span>
          </p>
        ))}
        {workflows.length > WORKFLOWS_NAMED && `and ${workflows.length - WORKFLOWS_NAMED} more`}
      </dd>
    </div>
  );
}

function TargetFacts(props: { workflow: string; target: Target; state: TargetState }) {
  const { workflow, target, state } = props;
  const others = (all: CatalogWorkflow[] = []) =>
    all.filter((each) => each.workflow_id !== workflow);
  const producers = others(state.entry?.producers);
  const deletes =
    target.mode === 'replace' &&
    !state.busy &&
    !state.isNew &&
    (state.matching ?? state.total) !== 0;
  const warnings = [
    deletes &&
      producers.length > 0 &&
      'This load deletes rows of a table that another workflow writes',
    state.error instanceof Error && `The table could not be checked: ${state.error.message}`,
  ];
  return (
    <>
      <dl className="values" aria-live="polite">
        <div>
          <dt>Environment</dt>
          <dd className="strong">{SCOPE_LABEL}</dd>
        </div>
        <div>
          <dt>Target</dt>
          <dd>
            <b>{target.name}</b> {target.connection && `in ${target.connection}`}
          </dd>
        </div>
        <div>
          <dt>Existing rows</dt>
          <dd className={deletes ? 'loss' : undefined}>{effectOf(target, state)}</dd>
        </div>
        <Workflows label="Also written by" workflows={producers} />
        <Workflows label="Read by" workflows={others(state.entry?.consumers)} />
      </dl>
      <Warnings texts={warnings.filter((text) => typeof text === 'string')} />
    </>
  );
}

interface Props {
  load: Load;
  target: Target;
  verb: string;
  onConfirm: () => void;
  onClose: () => void;
}

/** Shows what a load does to its target, before the form saves it. */
export function LoadDialog({ load, target, verb, onConfirm, onClose }: Props) {
  const preview = usePreview(load);
  const state = useTargetState(load, target, preview);
  const title = `Write to ${target.name} in ${SCOPE_LABEL}?`;
  const isPlanned = !!preview.artifact?.plan && !state.busy;
  return (
    <Dialog label={title} className="ask plan" onClose={onClose}>
      <div className="form">
        <h2>{title}</h2>
        <section aria-label="Plan">
          <TargetFacts workflow={load.workflow} target={target} state={state} />
          <LoadPlan load={load} preview={preview} />
        </section>
        <footer>
          <div className="row wrap buttons">
            <button className="btn" onClick={onClose}>
              Cancel
            </button>
            <span className="grow" />
            {/* The file of a scheduled load may not exist yet, and a busy connection can take long. */}
            {!isPlanned && (
              <button className="btn quiet" onClick={onConfirm}>
                {verb} without a plan
              </button>
            )}
            <button className="btn primary" disabled={!isPlanned} onClick={onConfirm}>
              {verb}
            </button>
          </div>
        </footer>
      </div>
    </Dialog>
  );
}
