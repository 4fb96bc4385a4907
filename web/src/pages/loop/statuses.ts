import { get, path } from '../../api/client';
import type { Place } from '../../lib/links';
import type { Loop } from './types';

type Statuses = Omit<Loop, 'cells'> & { statuses: string; workflow_run_id: number };

/** Statuses with the route of their step; nothing if that was no loop. */
export type Guess = Promise<{ route: string; answer: Statuses } | undefined>;

/** Asks for the slowest answer of a loop's page before it is known that the step is a loop. */
export function guessLoop({ workflow, instance, run, path: [step = ''] }: Place): Guess {
  const routeIn = (run: string | number) =>
    path`/workflows/${workflow}/instances/${instance}/runs/${run}/steps/${step}`;
  return get<Statuses>(`${routeIn(run ?? 'latest')}/iterations/status`).then(
    (answer) => ({ route: routeIn(answer.workflow_run_id), answer }),
    () => undefined,
  );
}

export async function readStatuses(route: string, signal: AbortSignal, guess?: Guess) {
  const early = await guess;
  return early?.route === route
    ? early.answer
    : get<Statuses>(`${route}/iterations/status`, {}, signal);
}
