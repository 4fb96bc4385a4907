import { useRecords } from '../../api/records';
import { Field, SelectField, TextField } from '../../ui/Field';
import { ErrorNote } from '../../ui/states';
import { KINDS, optionsOf, suitsConnection, type Endpoint, type Side } from './settings';

interface Props {
  side: Side;
  endpoint: Endpoint;
  onChange: (endpoint: Endpoint) => void;
}

function pathHelp(side: Side, isInBucket: boolean) {
  if (isInBucket) return 'A key below the URL of the connection. It may contain ${RUN_DATE}.';
  return side === 'from'
    ? 'An absolute path on the node. It may contain ${RUN_DATE}.'
    : 'A relative path is stored with each run, for download. An absolute path is on the node.';
}

export function EndpointFields({ side, endpoint: { kind, values }, onChange }: Props) {
  const connections = useRecords('/connections');
  const suitable = connections.data?.filter((each) => suitsConnection(kind, each.kind));
  const options = optionsOf(kind, side);
  const bind = (name: string) => ({
    value: values[name] ?? '',
    onChange: (value: string) => onChange({ kind, values: { ...values, [name]: value } }),
  });
  const changeKind = (next: Endpoint['kind']) => {
    const current = connections.data?.find(({ name }) => name === values.connection);
    const connection = current && suitsConnection(next, current.kind) ? current.name : '';
    onChange({ kind: next, values: { ...values, connection } });
  };
  return (
    <>
      <div className="two">
        <SelectField
          label="Type"
          value={kind}
          options={Object.entries(KINDS).filter(([each]) => side === 'from' || each !== 'query')}
          onChange={(next) => changeKind(next as Endpoint['kind'])}
        />
        <SelectField
          label="Connection"
          required={kind !== 'file'}
          options={[
            ['', kind === 'file' ? 'None: not in S3' : 'Choose…'],
            ...(suitable ?? []).map(({ name, kind }): [string, string] => [
              name,
              `${name} (${kind})`,
            ]),
          ]}
          help={
            kind !== 'file' &&
            suitable?.length === 0 && (
              <>
                There is none for this type. <a href="/connections">Create a connection</a> first.
              </>
            )
          }
          {...bind('connection')}
        />
      </div>
      {connections.error && (
        <ErrorNote error={connections.error} retry={() => void connections.refetch()} />
      )}
      {kind === 'table' && (
        <TextField label="Table" placeholder="schema.table" required {...bind('table')} />
      )}
      {kind === 'query' && (
        <Field label="Query" help="Write :RUN_DATE_ISO for the date of the run.">
          {(control) => (
            <textarea
              {...control}
              className="field mono"
              rows={4}
              required
              spellCheck={false}
              value={values.query ?? ''}
              onChange={(event) => bind('query').onChange(event.target.value)}
            />
          )}
        </Field>
      )}
      {kind === 'file' && (
        <TextField
          label="Path"
          placeholder={side === 'from' ? '/srv/in/orders.csv' : 'orders.xlsx'}
          help={pathHelp(side, !!values.connection)}
          required
          {...bind('path')}
        />
      )}
      {kind === 'spreadsheet' && (
        <TextField label="Spreadsheet URL or id" required {...bind('spreadsheet')} />
      )}
      {options.length > 0 && (
        <details>
          <summary>{side === 'from' ? 'Options (detected by default)' : 'Options'}</summary>
          <div className="two">
            {options.map(({ name, label, placeholder, isNumber }) => (
              <TextField
                key={name}
                label={label}
                help={<code>{`${side}.${name}`}</code>}
                placeholder={placeholder}
                {...(isNumber && { type: 'number', min: 0 })}
                {...bind(name)}
              />
            ))}
          </div>
        </details>
      )}
    </>
  );
}
