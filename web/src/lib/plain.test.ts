import { expect, test } from 'vitest';
import { describeProblem, plain, plainErrors } from './plain';

test('a failed dry run shows its cause without wrappers', () => {
  const cause = 'BAD_REQUEST - Expression evaluation throws an exception, / by zero for expr=[1/0]';
  expect(
    plain(`BAD_REQUEST - Exception during dry run validation for workflow w Error=[${cause}]`),
  ).toBe('/ by zero in the expression [1/0]');
});

test('exception names are dropped, and the errors of jobs are kept', () => {
  expect(
    plainErrors(['MaestroInternalError: no param [a]', 'java.lang.ArithmeticException']),
  ).toEqual(['no param [a]']);
  const own = 'The process ended with exit code 1: java.io.IOException: no file';
  expect(plain(own)).toBe(own);
});

test('a missing object is described by its reason, and an unknown reason is not', () => {
  const fields = { workflow_id: 'hello', instance_id: 9 };
  expect(describeProblem('instance_not_found', fields)).toBe('Workflow hello has no instance 9.');
  expect(describeProblem('added_later', fields)).toBeUndefined();
});
