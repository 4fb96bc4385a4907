import { useState } from 'react';
import type { ParamType } from '../../api/types';
import { typeWords, type Texts } from '../../lib/params';
import { Field, SelectField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import { ParamFields } from '../../ui/ParamFields';
import { isBuiltInParam, type ParamValues } from './paramValues';

const TYPES: ParamType[] = ['STRING', 'LONG', 'DOUBLE', 'BOOLEAN', 'STRING_ARRAY', 'LONG_ARRAY'];

const without = <T,>(map: Record<string, T>, name: string) =>
  Object.fromEntries(Object.entries(map).filter(([key]) => key !== name));

interface Props {
  values: ParamValues;
  /** The name of a param that the job declares. */
  reserved?: string;
  errors: Texts;
  onChange: (values: ParamValues) => void;
}

export function ParamsPanel({ values, reserved, errors, onChange }: Props) {
  const { fields, texts, others } = values;
  const [name, setName] = useState('');
  const [type, setType] = useState<ParamType>('STRING');
  const [error, setError] = useState('');
  function add() {
    if (!/^[A-Za-z]\w*$/.test(name))
      return setError('A name starts with a letter, followed by letters, digits or _.');
    if (name in fields || name in others || name === reserved || isBuiltInParam(name))
      return setError(`The parameter ${name} already exists.`);
    onChange({ ...values, fields: { ...fields, [name]: { type } } });
    setName('');
    setError('');
  }
  return (
    <Panel title="Parameters" hint="A run can override them">
      <div className="form">
        {Object.entries(fields).map(([key, param]) => (
          <div key={key} className="own-param">
            <ParamFields
              params={{ [key]: param }}
              texts={texts}
              errors={errors}
              onChange={(texts) => onChange({ ...values, texts })}
            />
            <button
              type="button"
              className="btn quiet"
              aria-label={`Remove ${key}`}
              onClick={() =>
                onChange({ others, fields: without(fields, key), texts: without(texts, key) })
              }
            >
              Remove
            </button>
          </div>
        ))}
        {Object.values(fields).some(({ type }) => type === 'STRING') && (
          <p className="note">
            In text, write $TARGET_RUN_DATE_ISO for the date of the run, and $$ for a dollar sign.
          </p>
        )}
        <details>
          <summary>Add a parameter</summary>
          <div className="new-param">
            <Field label="Parameter name">
              {(control) => (
                <input
                  {...control}
                  value={name}
                  onChange={({ target }) => setName(target.value.trim())}
                  onKeyDown={(event) => {
                    if (event.key !== 'Enter') return;
                    event.preventDefault();
                    add();
                  }}
                />
              )}
            </Field>
            <SelectField
              label="Kind of value"
              options={TYPES.map((each): [ParamType, string] => [each, typeWords(each)])}
              value={type}
              onChange={setType}
            />
            <button type="button" className="btn" onClick={add}>
              Add
            </button>
          </div>
          {error && (
            <p className="mistake" role="alert">
              {error}
            </p>
          )}
        </details>
      </div>
    </Panel>
  );
}
