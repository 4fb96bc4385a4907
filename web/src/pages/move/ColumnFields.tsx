import { TextField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import { keysIn, textIn, type Keys } from '../new/yamlPatch';

type Entry = [column: string, value: string | string[]];

/** The entries of each setting of a Copy step that is a map by column. */
export type ColumnSettings = Record<string, Entry[]>;

const SETTINGS = [
  { name: 'rename', action: 'Rename a column', label: 'New name', placeholder: 'order_id' },
  { name: 'columns', action: 'Set a type', label: 'Read as', placeholder: 'text, date or skip' },
  { name: 'null_values', action: 'Set NULL markers', label: 'NULL markers', placeholder: 'NA, -' },
  {
    name: 'add_columns',
    action: 'Add a column',
    label: 'Filled with',
    placeholder: '$day, file_name() or now()',
  },
];

export const readColumnSettings = (copy: Keys): ColumnSettings =>
  Object.fromEntries(
    SETTINGS.map(({ name }) => [
      name,
      Object.entries(keysIn(copy[name])).map(([column, value]): Entry => [
        column,
        Array.isArray(value) ? value.map(textIn) : textIn(value),
      ]),
    ]),
  );

export function writeColumnSettings(settings: ColumnSettings) {
  const copy: Keys = {};
  for (const [name, entries] of Object.entries(settings)) {
    const named = entries
      .filter(([column]) => column)
      .map(([column, value]) => [
        column,
        Array.isArray(value) ? value.map((item) => item.trim()).filter(Boolean) : value,
      ]);
    if (named.length) copy[name] = Object.fromEntries(named);
  }
  return copy;
}

export function withColumnType(settings: ColumnSettings, column: string, type: string) {
  const others = (settings.columns ?? []).filter(([name]) => name !== column);
  return { ...settings, columns: type ? [...others, [column, type] as Entry] : others };
}

export const repeatedColumn = (settings: ColumnSettings) =>
  Object.values(settings)
    .map((entries) => entries.map(([column]) => column))
    .flatMap((columns) => columns.filter((column, i) => column && columns.indexOf(column) < i))[0];

interface Props {
  settings: ColumnSettings;
  onChange: (settings: ColumnSettings) => void;
}

export function ColumnFields({ settings, onChange }: Props) {
  const entriesOf = (name: string) => settings[name] ?? [];
  const replace = (name: string, index: number, ...entries: Entry[]) =>
    onChange({ ...settings, [name]: entriesOf(name).toSpliced(index, 1, ...entries) });
  const repeated = repeatedColumn(settings);
  return (
    <Panel title="Columns">
      <div className="form">
        {SETTINGS.flatMap(({ name, label, placeholder }) =>
          entriesOf(name).map(([column, value], i) => (
            <div key={`${name}${i}`} className="two" role="group" aria-label={`${name} ${i + 1}`}>
              <TextField
                label="Column"
                required
                help={<code>{name}</code>}
                value={column}
                onChange={(text) => replace(name, i, [text, value])}
              />
              <TextField
                label={label}
                placeholder={placeholder}
                required={name !== 'null_values'}
                help={
                  <button type="button" className="btn small" onClick={() => replace(name, i)}>
                    Remove
                  </button>
                }
                value={String(value)}
                onChange={(text) =>
                  replace(name, i, [column, name === 'null_values' ? text.split(',') : text])
                }
              />
            </div>
          )),
        )}
        {repeated && (
          <p className="mistake" role="alert">
            The column {repeated} has the same setting twice. Remove one.
          </p>
        )}
        <div className="row wrap">
          {SETTINGS.map(({ name, action }) => (
            <button
              key={name}
              type="button"
              className="btn small"
              onClick={() =>
                replace(name, entriesOf(name).length, ['', name === 'null_values' ? [] : ''])
              }
            >
              {action}
            </button>
          ))}
        </div>
      </div>
    </Panel>
  );
}
