import { expect, test } from 'vitest';
import { auditAction } from './auditAction';

test.each([
  [
    'PUT',
    '/workflows/w/instances/3/steps/a/actions/skip',
    '',
    'Skip step a of instance 3 of workflow',
    'w',
  ],
  ['DELETE', '/workflows/yaml', '', 'Delete workflow', 'yaml'],
  ['DELETE', '/workflows/w/state', '', 'Delete state of workflow', 'w'],
  ['PUT', '/secrets', 'q="a name=b" name=db', 'Set secret', 'db'],
  ['DELETE', '/workflows/w', 'environment=a@b', 'In a@b: Delete workflow', 'w'],
  ['POST', '/projects/a/deployments', '', 'Deploy project', 'a'],
  ['DELETE', '/sinks/100%', '', 'Delete sink', '100%'],
  ['POST', '/cluster/nodes/2/actions/drain', '', 'Drain node', '2'],
  ['POST', '/cluster/ca/rotate', '', 'Rotate certificate authority', undefined],
  ['POST', '/cluster/resume', '', 'Resume cluster', undefined],
  ['PUT', '/workflows/w/actions/stop', 'dry_run=true', 'Dry run: Stop workflow', 'w'],
])('%s %s has a verb and an object', (method, route, detail, action, object) =>
  expect(auditAction({ method, path: `/api/v3${route}`, detail, right: '' })).toEqual({
    action,
    object,
  }),
);
