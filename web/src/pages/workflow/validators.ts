import { ApiError, request } from '../../api/client';
import type { Param, Params, Workflow } from '../../api/types';
import { entriesOf, type Texts } from '../../lib/params';

/** The params of a definition as they are with the values of a start. */
function withValues(params: Params, values: Params): Params {
  return Object.fromEntries(
    Object.entries(params).map(([name, param]) => {
      const [given, entries] = [values[name], entriesOf(param)];
      return [
        name,
        given && entries
          ? { ...given, value: withValues(entries, given.value as Params) }
          : (given ?? param),
      ];
    }),
  );
}

/** Lets the server evaluate the params of a definition. It stores and starts nothing. */
const dryRun = (workflow: Workflow) =>
  request('PUT', '/workflows/actions/validate', { body: { workflow } });

async function canEvaluate(id: string, params: Params) {
  try {
    await dryRun({ id, params, steps: [{ step: { id: 'probe', type: 'NoOp' } }] });
    return true;
  } catch (error) {
    if (!(error instanceof ApiError) || error.retryable) throw error;
    return false;
  }
}

/**
 * The values that break their validators. Only the server evaluates SEL, and a start reports only
 * the first violation. So each value is checked in a dry run of its own.
 */
export async function brokenValidators({ id, params = {} }: Workflow, values: Params) {
  const errors: Texts = {};
  for (const [name, param] of Object.entries(values)) {
    const rule = params[name]?.validator;
    if (!rule || rule.startsWith('@')) continue;
    const evaluated: Params = {
      ...withValues(params, values),
      param,
      validator_holds: { type: 'BOOLEAN', expression: rule },
    };
    const validator_check: Param = {
      type: 'BOOLEAN',
      expression: "if (!validator_holds) throw 'violated'; return true;",
    };
    if (await canEvaluate(id, { ...evaluated, validator_check })) continue;
    // A validator that cannot be evaluated must not keep the workflow from being started.
    if (await canEvaluate(id, evaluated))
      errors[name] = "This value does not satisfy the param's constraint.";
  }
  return errors;
}
