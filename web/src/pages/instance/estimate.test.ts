import { expect, test } from 'vitest';
import type { Progress, StepProgress } from '../../api/types';
import { estimate } from './estimate';

/** Step a has run from 100 until now, 200, and b follows it. */
function endOf(a: Partial<StepProgress>, medians: Record<string, number>) {
  const steps = [
    { step_id: 'a', status: 'RUNNING', attempt: 1, start_time: 100, ...a },
    { step_id: 'b', status: 'NOT_CREATED' },
  ];
  const run = { status: 'IN_PROGRESS', workflow_run_id: 1, steps } as Progress;
  return estimate(run, [{ from: 'a', to: 'b' }], new Map(Object.entries(medians)), 200).end;
}

test('a run ends after the medians of its steps', () => {
  expect(endOf({}, { a: 150, b: 30 })).toBe(280);
});

test('the pace of a loop counts more than its median', () => {
  expect(
    endOf(
      { foreach: { inline_workflow_id: '', total: 8, launched: 2, counts: { SUCCEEDED: 2 } } },
      { a: 150, b: 30 },
    ),
  ).toBe(530);
});

test('there is no estimate without history, for an overdue step, or behind a failure', () => {
  expect(endOf({}, { b: 30 })).toBeUndefined();
  expect(endOf({}, { a: 50, b: 30 })).toBeUndefined();
  expect(endOf({ status: 'FATALLY_FAILED' }, { a: 150, b: 30 })).toBeUndefined();
});
