import { useRef, useState, type ReactNode } from 'react';
import { perform } from '../../api/actions';
import { isOutdated, type ApiError } from '../../api/client';
import { failure, warnings } from '../../lib/feedback';
import { sentence } from '../../lib/format';
import { Dialog } from '../Dialog';
import { ErrorNote } from '../states';
import { Warnings } from '../Warnings';
import { usePlan } from './usePlan';

interface Plan {
  plan_id: string;
  summary: string;
  warnings: string[];
}

interface Props<P> {
  title: string;
  /** The label of the button that applies the plan. */
  verb: string;
  /** Stands for the choices in `fields`. Each value gets its own plan; null is invalid input. */
  input?: string | null;
  fields?: (plan?: P) => ReactNode;
  /** The dry run. If `asShown`, it must name the state that the page showed. */
  load: (options: { asShown: boolean; signal: AbortSignal }) => Promise<P>;
  /** Returns the text of the toast. There is no plan only if the user chose to go without one. */
  apply: (options: { plan_id?: string; request_id: string }) => Promise<string>;
  isEmpty?: (plan: P) => boolean;
  /** The label of a button that applies the action to whatever has replaced an outdated plan. */
  regardless?: string;
  onClose: () => void;
  children: (plan: P) => ReactNode;
}

/** Shows the server's plan for an action, and applies exactly that plan. */
export function PlanDialog<P extends Plan>(props: Props<P>) {
  const { title, verb, input = '', fields, load, apply, isEmpty, regardless, children } = props;
  const [acceptedChange, setAcceptedChange] = useState<{ by?: unknown }>();
  const { plan, isCurrent, requestId, reload, ...dryRun } = usePlan(input ?? undefined, (signal) =>
    load({ asShown: !acceptedChange, signal }),
  );
  const [refusal, setRefusal] = useState<{ requestId: string; error: unknown }>();
  const [busy, setBusy] = useState(false);
  const isOpen = useRef(true);
  const error = (isCurrent && refusal?.requestId === requestId && refusal.error) || dryRun.error;
  const shown = input === null || dryRun.error || isOutdated(error) ? undefined : plan;
  const applicable = isCurrent && shown && !isEmpty?.(shown) ? shown : undefined;
  const unplanned = isOutdated(error) && regardless;

  const close = () => {
    isOpen.current = false;
    props.onClose();
  };
  async function submit(chosen?: P) {
    if (busy) return;
    setBusy(true);
    await perform({
      run: async () => {
        const message = await apply({ plan_id: chosen?.plan_id, request_id: requestId });
        warnings.set(warnings.get().filter((text) => !chosen?.warnings.includes(text)));
        close();
        return message;
      },
      onError: (error) =>
        isOpen.current ? setRefusal({ requestId, error }) : failure.set({ error }),
    });
    setBusy(false);
  }
  const showNewPlan = () => {
    setAcceptedChange({ by: (error as ApiError).body.fields?.changed_by });
    reload();
  };
  return (
    <Dialog label={title} className="ask plan" onClose={close}>
      <form
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          if (applicable) void submit(applicable);
        }}
      >
        <h2>{title}</h2>
        {fields?.(plan)}
        {acceptedChange && !error && (
          <p className="why">
            This is the plan for the current state
            {typeof acceptedChange.by === 'string' && `, after a change by ${acceptedChange.by}`}.
          </p>
        )}
        {!shown && !error && input !== null && (
          <p className="soft" aria-busy="true">
            Computing the plan…
          </p>
        )}
        {shown && (
          <section aria-label="Plan" aria-busy={!isCurrent}>
            <p className="summary-line" role="status">
              {sentence(shown.summary)}
            </p>
            <Warnings texts={shown.warnings} />
            {children(shown)}
          </section>
        )}
        <footer>
          {!!error && (
            <ErrorNote error={error} retry={dryRun.error ? reload : undefined}>
              {isOutdated(error) && (
                <button type="button" className="btn small" onClick={showNewPlan}>
                  Show the new plan
                </button>
              )}
            </ErrorNote>
          )}
          <div className="row buttons">
            <button type="button" className="btn" onClick={close}>
              Cancel
            </button>
            {unplanned && (
              <button type="button" className="btn danger" onClick={() => void submit()}>
                {unplanned}
              </button>
            )}
            <button className="btn primary" disabled={!applicable} aria-busy={busy}>
              {verb}
            </button>
          </div>
        </footer>
      </form>
    </Dialog>
  );
}
