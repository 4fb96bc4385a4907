import { expect, test } from 'vitest';
import type { RunPlan } from '../../api/types';
import { keepableSteps } from './keepableSteps';

const planOf = (...steps: [id: string, status: string, effect: string, reason: string][]) =>
  ({
    workflow_version_id: 1,
    params: [],
    steps: steps.map(([step_id, status, effect, reason]) => ({ step_id, status, effect, reason })),
  }) as unknown as RunPlan;

test('a user can keep the finished steps that a change repeats', () => {
  const plan = planOf(
    ['chosen', 'SUCCEEDED', 'KEEP', 'complete'],
    ['same', 'SUCCEEDED', 'KEEP', 'complete'],
    ['extract', 'SUCCEEDED', 'RUN', 'params_changed'],
    ['clean', 'SUCCEEDED', 'RUN', 'upstream_runs'],
    ['load', 'FATALLY_FAILED', 'RUN', 'incomplete'],
  );
  expect(keepableSteps(plan, ['chosen'])).toEqual(['chosen', 'extract', 'clean']);
});

test('a restart that changes nothing offers no step', () => {
  expect(keepableSteps(planOf(['clean', 'SUCCEEDED', 'RUN', 'upstream_runs']), [])).toEqual([]);
});
