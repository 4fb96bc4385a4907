import { SelectField, TextField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import type { FieldsProps } from '../new/jobForm';
import { addsToRunFile, applies, type Values } from './copyValues';
import { EndpointFields } from './EndpointFields';

const MODES: [string, string][] = [
  ['', 'Choose…'],
  ['replace', 'Replace all rows'],
  ['append', 'Append to the existing rows'],
  ['merge', 'Merge: update matching rows and add the rest'],
];

const NEW_COLUMNS: [string, string][] = [
  ['', 'Default'],
  ['add', 'Add them'],
  ['ignore', 'Ignore them'],
  ['fail', 'Fail'],
];

const EVOLVE: [string, string][] = [
  ['', 'Default: yes'],
  ['true', 'Yes'],
  ['false', 'No'],
];

const ROW_FIELDS = [
  { name: 'where', label: 'Replace only the rows where', placeholder: 'day = :day' },
  { name: 'newest', label: 'For each key, keep the greatest', placeholder: 'updated_at' },
  { name: 'cursor', label: 'Copy only new rows, by', placeholder: 'updated_at' },
  { name: 'lookback', label: 'Lookback for late rows', placeholder: '7d' },
] as const;

type Props = Pick<FieldsProps<Values>, 'values' | 'change'>;

function SchemaFields({ values, change }: Props) {
  if (!applies('evolve', values) && !values.newColumns) return null;
  return (
    <details open={!!(values.evolve || values.newColumns)}>
      <summary>When the columns change</summary>
      <div className="two">
        {applies('evolve', values) && (
          <SelectField
            label="Add and widen columns when the rows need it"
            help={<code>evolve</code>}
            options={EVOLVE}
            value={values.evolve}
            onChange={(evolve) => change({ evolve })}
          />
        )}
        {(values.target.kind === 'table' || values.newColumns) && (
          <SelectField
            label="Columns that the target lacks"
            help={<code>new_columns</code>}
            options={NEW_COLUMNS}
            value={values.newColumns}
            onChange={(newColumns) => change({ newColumns })}
          />
        )}
      </div>
    </details>
  );
}

export function TargetPanel({ values, change }: Props) {
  const { source, target, mode, key } = values;
  return (
    <Panel title="Target">
      <div className="form">
        <EndpointFields side="to" endpoint={target} onChange={(target) => change({ target })} />
        {/* Replacing the rows of a table loses data, so only a file has that as its default. */}
        <SelectField
          label="Mode"
          required
          options={MODES}
          value={mode || (target.kind === 'file' ? 'replace' : '')}
          onChange={(mode) => change({ mode })}
          help={
            mode === 'append' &&
            source.kind === 'upload' &&
            'Each run appends the uploaded rows again.'
          }
        />
        {addsToRunFile(values) && (
          <p className="mistake" role="alert">
            With a relative path, each run starts a new file. To keep earlier rows, choose a table,
            a connection or an absolute path.
          </p>
        )}
        {mode === 'merge' && (
          <TextField
            label="Key columns"
            help="The columns that identify a row, separated by commas."
            required
            value={key}
            onChange={(key) => change({ key })}
          />
        )}
        {ROW_FIELDS.filter(({ name }) => applies(name, values)).map(({ name, ...field }) => (
          <TextField
            key={name}
            {...field}
            help={<code>{name}</code>}
            value={values[name]}
            onChange={(text) => change({ [name]: text })}
          />
        ))}
        <SchemaFields values={values} change={change} />
      </div>
    </Panel>
  );
}
