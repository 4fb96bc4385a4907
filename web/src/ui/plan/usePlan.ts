import { useEffect, useEffectEvent, useState } from 'react';
import { newRequestId } from '../../api/client';

const TYPING_PAUSE_MS = 250;

interface Outcome<P> {
  key?: string;
  plan?: P;
  error?: unknown;
  /** Makes it safe to apply the plan again after a lost response. */
  requestId: string;
}

/**
 * Makes a dry run for each value of `input`. It bypasses the query cache, because no event may
 * replace a plan while the user reads it. `plan` is the last one, also if it is not `isCurrent`.
 */
export function usePlan<P>(input: string | undefined, load: (signal: AbortSignal) => Promise<P>) {
  const [reloads, setReloads] = useState(0);
  const [outcome, setOutcome] = useState<Outcome<P>>({ requestId: '' });
  const key = input === undefined ? undefined : `${reloads} ${input}`;
  const read = useEffectEvent(async (signal: AbortSignal) => {
    let next: Partial<Outcome<P>>;
    try {
      next = { plan: await load(signal) };
    } catch (error) {
      next = { plan: outcome.plan, error };
    }
    if (!signal.aborted) setOutcome({ ...next, key, requestId: newRequestId() });
  });
  const delayMs = useEffectEvent(() => (outcome.key ? TYPING_PAUSE_MS : 0));
  useEffect(() => {
    if (key === undefined) return;
    const controller = new AbortController();
    const timer = setTimeout(() => void read(controller.signal), delayMs());
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
    // eslint-disable-next-line react-hooks/exhaustive-deps -- An effect event is no dependency.
  }, [key]);
  const isCurrent = key !== undefined && outcome.key === key;
  return {
    ...outcome,
    isCurrent,
    error: isCurrent ? outcome.error : undefined,
    reload: () => setReloads(reloads + 1),
  };
}
