import { SelectField, TextField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import { packFile, referenceTo, type Bundle } from '../new/bundle';
import type { FieldsProps, JobForm } from '../new/jobForm';
import { UploadField } from '../new/UploadField';
import { keysIn, listTextIn, splitList, textIn } from '../new/yamlPatch';
import {
  ColumnFields,
  readColumnSettings,
  repeatedColumn,
  writeColumnSettings,
  type ColumnSettings,
} from './ColumnFields';
import { EndpointFields } from './EndpointFields';
import { endpointOf, isRunFile, settingsOf, type Endpoint } from './settings';

const FILE_PARAM = 'source_file';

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
  ['', 'Default: yes, in edition 2'],
  ['true', 'Yes'],
  ['false', 'No'],
];

const ROW_FIELDS = [
  { name: 'where', label: 'Replace only the rows where', placeholder: 'day = :day' },
  { name: 'newest', label: 'For each key, keep the greatest', placeholder: 'updated_at' },
  { name: 'cursor', label: 'Copy only new rows, by', placeholder: 'updated_at' },
  { name: 'lookback', label: 'Lookback for late rows', placeholder: '7d' },
] as const;

type RowSetting = (typeof ROW_FIELDS)[number]['name'];

interface Values extends Record<RowSetting, string> {
  source: Endpoint;
  target: Endpoint;
  mode: string;
  key: string;
  newColumns: string;
  evolve: string;
  columns: ColumnSettings;
  bundle?: Bundle;
  /** The start form can replace the upload. */
  hasFileParam: boolean;
  hasWorkingDir: boolean;
}

function applies(name: RowSetting | 'evolve', { mode, target, cursor }: Values) {
  const isTable =
    target.kind === 'table' || (target.kind === 'file' && target.values.format === 'delta');
  return {
    evolve: isTable,
    where: isTable && mode === 'replace',
    newest: mode === 'merge',
    cursor: isTable && ['append', 'merge'].includes(mode),
    lookback: isTable && mode === 'merge' && !!cursor,
  }[name];
}

const writesRunFile = ({ target, hasWorkingDir }: Values) =>
  !hasWorkingDir && isRunFile(settingsOf(target, 'to'));

/** Each run starts without the file, so there would be no rows to add to. */
const addsToRunFile = (values: Values) =>
  ['append', 'merge'].includes(values.mode) && writesRunFile(values);

function Fields({ values, change, params, preview }: FieldsProps<Values>) {
  const { source, target, mode, key, bundle } = values;
  return (
    <>
      <Panel title="Source">
        <div className="form" data-source>
          <EndpointFields side="from" endpoint={source} onChange={(source) => change({ source })}>
            {source.kind === 'upload' && (
              <UploadField
                label="Upload a file"
                help="Excel, CSV, Parquet or JSON Lines. Every run reads this file until you upload another."
                accept=".xlsx,.xlsm,.csv,.tsv,.txt,.parquet,.jsonl,.ndjson,.json,.gz,.zip"
                bundle={bundle}
                pack={packFile}
                onChange={(bundle) => change({ bundle })}
              />
            )}
          </EndpointFields>
        </div>
      </Panel>
      <ColumnFields settings={values.columns} onChange={(columns) => change({ columns })} />
      {preview}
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
              With a relative path, each run starts a new file. To keep earlier rows, choose a
              table, a connection or an absolute path.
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
          {applies('evolve', values) && (
            <SelectField
              label="Add and widen columns when the rows need it"
              help={<code>evolve</code>}
              options={EVOLVE}
              value={values.evolve}
              onChange={(evolve) => change({ evolve })}
            />
          )}
          {(target.kind === 'table' || values.newColumns) && (
            <SelectField
              label="Columns that the target lacks"
              help={<code>new_columns</code>}
              options={NEW_COLUMNS}
              value={values.newColumns}
              onChange={(newColumns) => change({ newColumns })}
            />
          )}
        </div>
      </Panel>
      {params}
    </>
  );
}

export const copyForm: JobForm<Values> = {
  identity: { id: 'copy' },
  isScheduledByDefault: false,
  read(job, stored) {
    const { from, to, mode, key, new_columns, where, newest, cursor, evolve } = keysIn(job.copy);
    const source = endpointOf(keysIn(from), 'upload');
    const bundle =
      !source.values.connection && stored?.name === source.values.path ? stored : undefined;
    return {
      source: bundle ? { kind: 'upload', values: { ...source.values, path: '' } } : source,
      target: endpointOf(keysIn(to), 'table'),
      mode: textIn(mode),
      key: listTextIn(key),
      newColumns: textIn(new_columns),
      where: textIn(where),
      newest: textIn(newest),
      cursor: textIn(keysIn(cursor).column),
      lookback: textIn(keysIn(cursor).lookback),
      evolve: textIn(evolve),
      columns: readColumnSettings(keysIn(job.copy)),
      bundle,
      hasFileParam: !bundle || keysIn(job.input_files)[bundle.name] === `$${FILE_PARAM}`,
      hasWorkingDir: !!job.working_dir,
    };
  },
  write(values) {
    const { source, target, mode, key, hasFileParam } = values;
    const bundle = source.kind === 'upload' ? values.bundle : undefined;
    const from = settingsOf(source, 'from');
    const to = settingsOf(target, 'to');
    const input_files = bundle && hasFileParam ? { [bundle.name]: `$${FILE_PARAM}` } : undefined;
    const entered = (name: RowSetting | 'evolve') =>
      (applies(name, values) && values[name]) || undefined;
    const evolve = entered('evolve');
    const copy = {
      from: { path: bundle?.name, ...from },
      to,
      mode: mode || undefined,
      key: mode === 'merge' ? splitList(key) : undefined,
      new_columns: values.newColumns || undefined,
      where: entered('where'),
      newest: entered('newest'),
      cursor: entered('cursor') && { column: values.cursor, lookback: entered('lookback') },
      evolve: evolve === 'true' || evolve === 'false' ? evolve === 'true' : evolve,
      ...writeColumnSettings(values.columns),
    };
    return {
      keys: { copy, bundle: referenceTo(bundle), input_files },
      defaultName: `copy_${String(to.table ?? to.path ?? 'data')
        .replace(/^.*\/|\$\{\w+\}/g, '')
        .replaceAll('.', '_')}`,
      bundle,
      fileParam: input_files && FILE_PARAM,
      connections: [from.connection, to.connection],
      hasRows: true,
      hasFiles: writesRunFile(values),
      isInvalid: addsToRunFile(values) || !!repeatedColumn(values.columns),
    };
  },
  Fields,
};
