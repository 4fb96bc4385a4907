import { useId, type ReactNode } from 'react';
import type { Param, Params } from '../api/types';
import { isDagInternal } from '../lib/airflow';
import {
  choicesOf,
  defaultText,
  entriesOf,
  isFixed,
  isRequired,
  typeWords,
  type Texts,
} from '../lib/params';

interface Props {
  params: Params;
  texts: Texts;
  errors?: Texts;
  onChange: (texts: Texts) => void;
  prefix?: string;
  /** Renders more below the field with this name. */
  noteFor?: (name: string) => ReactNode;
}

/** A field for each param. `readParams` turns the texts into values and errors. */
export function ParamFields({ params, prefix = '', ...form }: Props) {
  return Object.entries(params).map(([key, param]) => {
    if (isDagInternal([key, param])) return null;
    const name = prefix + key;
    const entries = entriesOf(param);
    if (entries) return <ParamFields key={name} {...form} params={entries} prefix={`${name}.`} />;
    return (
      <ParamField
        key={name}
        name={name}
        param={param}
        text={form.texts[name] ?? defaultText(param)}
        error={form.errors?.[name]}
        note={form.noteFor?.(name)}
        onChange={(text) => form.onChange({ ...form.texts, [name]: text })}
      />
    );
  });
}

interface FieldProps {
  name: string;
  param: Param;
  text: string;
  error?: string;
  note?: ReactNode;
  onChange: (text: string) => void;
}

function ParamField({ name, param, text, error, note, onChange }: FieldProps) {
  const id = useId();
  const choices = choicesOf(param);
  const long = /(^|[._])(query|script|sql|body)$/.test(name) || defaultText(param).includes('\n');
  const rule = !choices && !param.validator?.startsWith('@') && param.validator;
  const placeholder =
    param.expression ?? (param.type.endsWith('_ARRAY') ? 'separated by commas' : undefined);
  const control = {
    id,
    name,
    className: 'field mono',
    value: text,
    disabled: isFixed(param),
    spellCheck: false,
    'aria-invalid': !!error,
    'aria-required': isRequired(param),
    'aria-describedby': `${id}-notes`,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  return (
    <div>
      <label className="l cut" htmlFor={id}>
        {name}{' '}
        <span className="dim" title={param.type}>
          {typeWords(param.type)}
          {param.expression && ', computed if empty'}
          {isFixed(param) && ', fixed'}
        </span>
        {isRequired(param) && <span className="mistake"> required</span>}
      </label>
      {choices ? (
        <select {...control}>
          {[...new Set([defaultText(param), ...choices])].map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : long ? (
        <textarea {...control} rows={3} placeholder={placeholder} />
      ) : (
        <input {...control} placeholder={placeholder} />
      )}
      <div id={`${id}-notes`} className="below-field">
        {error && (
          <p className="mistake" role="alert">
            {error}
          </p>
        )}
        {note}
        {param.description && <p className="note">{param.description}</p>}
        {rule && (
          <p className="note">
            Constraint: <code>{rule}</code>
          </p>
        )}
      </div>
    </div>
  );
}
