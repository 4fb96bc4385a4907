import { recordsIn } from '../../lib/json';
import { ErrorNote } from '../../ui/states';
import { keysIn, textIn, type Keys } from '../new/yamlPatch';
import type { Load, Preview } from './usePreview';

const ACTIONS: Record<string, string> = {
  copy: 'Copy',
  add: 'Add',
  retype: 'Change the type from',
  default: 'Use the default',
  ignore: 'Ignore',
  computed: 'Computed by the target',
};

const TYPES =
  'text integer float decimal boolean date timestamp timestamptz time json binary skip'.split(' ');

/** Those of the plan or else of the source, and those that only have a declared type. */
function columnsOf({ plan, preview }: Keys, declared: Keys) {
  const columns = recordsIn(keysIn(plan ?? preview).columns).map((column) => {
    const [name, source] = [textIn(column.name), textIn(column.source)];
    return {
      name,
      /** Its entry in `copy.columns`. A column that only the target has can have none. */
      entry:
        column.action === 'default' ? '' : Object.hasOwn(declared, name) ? name : source || name,
      source: source === name ? '' : source,
      type: textIn(column.type).replace('string', 'text'),
      action: `${ACTIONS[textIn(column.action)] ?? ''} ${textIn(column.previous_type)}`,
    };
  });
  const others = Object.keys(declared)
    .filter((name) => !columns.some(({ entry }) => entry === name))
    .map((name) => ({ name, entry: name, source: '', type: '', action: '' }));
  return [...columns, ...others];
}

function Columns({ load: { request, setType }, artifact }: { load: Load; artifact: Keys }) {
  const declared = keysIn(request.copy?.columns);
  const columns = columnsOf(artifact, declared);
  if (!columns.length || !(setType ?? artifact.plan)) return null;
  const typeField = (entry: string) => (
    <select
      className="field"
      aria-label={`Read ${entry} as`}
      value={textIn(declared[entry])}
      onChange={({ target }) => setType?.(entry, target.value)}
    >
      {[...new Set(['', ...TYPES, textIn(declared[entry])])].map((type) => (
        <option key={type} value={type}>
          {type || 'Automatic'}
        </option>
      ))}
    </select>
  );
  return (
    <div className="scroll load-plan" tabIndex={0}>
      <table aria-label="Load plan">
        <thead>
          <tr>
            <th>Column</th>
            {setType && <th>Read as</th>}
            <th>{artifact.plan ? 'Stored as' : 'Type'}</th>
            {!!artifact.plan && <th>Action</th>}
          </tr>
        </thead>
        <tbody>
          {columns.map(({ name, entry, source, type, action }) => (
            <tr key={`${name} ${!entry}`}>
              <td>
                <b>{name}</b> {source && <span className="note">from {source}</span>}
              </td>
              {setType && <td>{entry && typeField(entry)}</td>}
              <td>{type}</td>
              {!!artifact.plan && <td>{action}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function statusOf({ busy, waitsFor = '', artifact }: Preview) {
  if (busy) return `Reading the first rows… ${waitsFor}`;
  if (!artifact?.plan) return 'With a target and a mode, the preview shows the plan.';
  const { steps, columns, column_count } = keysIn(artifact.plan);
  const shown = recordsIn(columns).length;
  const part = Number(column_count) > shown ? ` ${shown} of its columns:` : '';
  return `Plan: ${[steps].flat().map(textIn).join('; ')}.${part}`;
}

/** What a load would do, with a field for the type of each column. */
export function LoadPlan({ load, preview }: { load: Load; preview: Preview }) {
  const rejection = textIn(preview.artifact?.plan_error);
  const error = rejection ? `The load would fail: ${rejection}` : preview.error;
  return (
    <>
      {error ? <ErrorNote error={error} /> : <p role="status">{statusOf(preview)}</p>}
      <Columns load={load} artifact={preview.lastArtifact ?? {}} />
    </>
  );
}
