import type { Param, Params } from '../../api/types';
import { withNumbers } from '../../lib/json';
import { defaultText, parseValue, type Texts } from '../../lib/params';
import { paramKeys } from '../editor/documents';
import { compareWithForm } from './yamlPatch';

/** The params of a workflow, as a form holds them. */
export interface ParamValues {
  /** One with an `expression` is left to the notebook while its field is empty. */
  fields: Params;
  texts: Texts;
  /** Params that only the YAML can express. */
  others: Params;
}

export const NO_PARAMS: ParamValues = { fields: {}, texts: {}, others: {} };

/** The server sets these for each run. A default would freeze them. */
export const isBuiltInParam = (name: string) =>
  /^((TARGET_|LOCAL_|DERIVED_)?RUN_(TS|DATE|HOUR)\w*|TARGET_BUSINESS_DATE_\w+|DATA_INTERVAL_\w+|WORKFLOW_CRON_TIMEZONE|DSL_DEFAULT_TZ|owner|workflow_(instance_|run_)?id|step_(attempt_id|id|instance_uuid))$/.test(
    name,
  );

export function readParamValues(source: string, stored: Params, typed: object): ParamValues {
  const values: ParamValues = { fields: {}, texts: {}, others: {} };
  for (const [name, param] of Object.entries(stored)) {
    const isPlain =
      param.value != null &&
      !param.type.endsWith('MAP') &&
      !Object.hasOwn(typed, name) &&
      !compareWithForm(source, { params: paramKeys({ [name]: param }) }).misread.length;
    // The defaults of a notebook, with which the fields are compared, are plain numbers.
    if (isPlain) values.fields[name] = { ...param, value: withNumbers(param.value) };
    else values.others[name] = param;
  }
  return values;
}

export function writeParamValues({ fields, texts }: ParamValues) {
  const params: Params = {};
  const errors: Texts = {};
  for (const [name, { type, value, expression }] of Object.entries(fields)) {
    const text = texts[name];
    if (expression && !text) continue;
    try {
      params[name] = {
        type,
        value: text === undefined && value != null ? value : parseValue(type, text ?? ''),
      };
    } catch (error) {
      errors[name] = (error as Error).message;
    }
  }
  return { params, errors };
}

/** Adds the params of a notebook. A value stays unless it is the default of the previous notebook. */
export function withDeclared(values: ParamValues, declared: Params, previous: Params): ParamValues {
  const isDefault = (name: string, param: Param) =>
    previous[name]?.type === param.type &&
    (values.texts[name] ?? defaultText(param)) === defaultText(previous[name]);
  const kept = Object.entries(values.fields).filter(([name, param]) => !isDefault(name, param));
  const added = Object.entries(declared).filter(([name]) => !Object.hasOwn(values.others, name));
  const texts = Object.entries(values.texts).filter(([name]) => kept.some(([own]) => own === name));
  return {
    ...values,
    fields: Object.fromEntries([...added, ...kept]),
    texts: Object.fromEntries(texts),
  };
}
