import { get } from '../../api/client';
import { stepPath, type StepPath } from '../../api/routes';
import type { IterationStatuses } from '../../api/types';
import { runAt, type Place } from '../../lib/links';

/** Statuses with the route of their step; nothing if that was no loop. */
export type Guess = Promise<{ route: StepPath; answer: IterationStatuses } | undefined>;

/** Asks for the slowest answer of a loop's page before it is known that the step is a loop. */
export function guessLoop(place: Place): Guess {
  const [run, step = ''] = [runAt(place), place.path[0]];
  return get(`${stepPath(run, step)}/iterations/status`).then(
    (answer) => ({
      route: stepPath({ ...run, workflow_run_id: answer.workflow_run_id }, step),
      answer,
    }),
    () => undefined,
  );
}

export async function readStatuses(route: StepPath, signal: AbortSignal, guess?: Guess) {
  const early = await guess;
  return early?.route === route ? early.answer : get(`${route}/iterations/status`, {}, signal);
}
