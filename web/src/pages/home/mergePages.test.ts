import { expect, test } from 'vitest';
import type { FailureCauses, RunTimeline } from '../../api/types';
import { mergeFailures, mergeTimelines } from './mergePages';

test('a cause on two pages becomes one, and the largest comes first', () => {
  const page = (...ids: string[]) =>
    ({
      causes: ids.map((id) => ({
        id,
        count: 1,
        runs: [{ workflow_id: 'w' }],
        messages: [{ message: id, count: 1 }],
      })),
    }) as FailureCauses;
  expect(mergeFailures(page('disk', 'dns'), page('dns')).causes).toMatchObject([
    { id: 'dns', count: 2, workflow_count: 1, messages: [{ count: 2 }] },
    { id: 'disk', count: 1 },
  ]);
});

test('a workflow on two pages of the timeline has one lane', () => {
  const page = (...ids: number[]) =>
    ({
      complete_since: ids[0],
      projects: [
        {
          name: 'p',
          workflows: [{ workflow_id: 'p.w', runs: ids.map((id) => [id, 1, 'FAILED', id, 0]) }],
        },
      ],
    }) as RunTimeline;
  expect(mergeTimelines(page(2), page(1))).toEqual(page(1, 2));
});
