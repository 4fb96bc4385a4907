import { recordsIn } from '../../lib/json';
import { keysIn, textIn } from '../new/yamlPatch';

const ACTIONS: Record<string, string> = {
  copy: 'Copy',
  add: 'Add',
  retype: 'Change the type from',
  default: 'Use the default',
  ignore: 'Ignore',
  computed: 'Computed by the target',
};

/** What a load would do, from the artifact of its preview. */
export function LoadPlan({ artifact }: { artifact: unknown }) {
  const { plan, plan_error } = keysIn(artifact);
  if (plan_error)
    return (
      <p className="pad mistake" role="alert">
        The load would fail: {textIn(plan_error)}
      </p>
    );
  if (!plan)
    return <p className="pad soft">With a target and a mode, the preview shows the plan.</p>;
  const { steps, columns, column_count } = keysIn(plan);
  const shown = recordsIn(columns);
  return (
    <>
      <p className="pad">
        Plan: {[steps].flat().map(textIn).join('; ')}.
        {Number(column_count) > shown.length && ` ${shown.length} of its columns:`}
      </p>
      <div className="scroll result-body" tabIndex={0}>
        <table aria-label="Load plan">
          <thead>
            <tr>
              <th>Column</th>
              <th>Type</th>
              <th>Source</th>
              <th>Action</th>
            </tr>
          </thead>
          <tbody>
            {shown.map(({ name, type, source, action, previous_type }, i) => (
              <tr key={i}>
                <td className="strong">{textIn(name)}</td>
                <td>{textIn(type)}</td>
                <td>{textIn(source)}</td>
                <td>
                  {ACTIONS[textIn(action)]} {textIn(previous_type)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
