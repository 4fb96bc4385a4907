import type { Param, Params, ParamType } from '../../api/types';
import { runsProcess } from '../../lib/steps';

export const SCHEMA_ROUTE = '/schemas/workflow';

export interface ParamSpec {
  name: string;
  help: string;
  required: boolean;
  in_form: boolean;
  /** `$` is no reference in the value, unless its map has `references: true`. */
  verbatim: boolean;
  type?: ParamType;
  default?: unknown;
  choices: string[];
  entries: ParamSpec[];
}

interface StepType {
  name: string;
  summary: string;
  accepts_pod: boolean;
  params: ParamSpec[];
}

/** The part of the workflow schema that describes the server's step types. */
export interface TypeCatalog {
  definitions?: { stepTypes?: { const: { types: StepType[]; process_params: ParamSpec[] } } };
}

const typesIn = (schema?: TypeCatalog) => schema?.definitions?.stepTypes?.const.types ?? [];

export const paramSpecsOf = (schema: TypeCatalog, stepType?: string) =>
  typesIn(schema).find(({ name }) => name === stepType)?.params ?? [];

const POD: Params = {
  kubernetes: {
    type: 'MAP',
    value: { image: { type: 'STRING', description: 'Only if the step runs in Kubernetes.' } },
  },
};

const plain = (markdown: string) =>
  markdown.replaceAll('`', '').replace(/\[([^\]]+)\]\([^)]+\)/g, '$1');

function paramOf(spec: ParamSpec): Param {
  if (spec.type === 'MAP' && spec.entries.length)
    return { type: 'MAP', value: paramsOf(spec.entries) };
  return {
    type: spec.type ?? 'STRING',
    value: spec.default,
    description: `${plain(spec.help)}.`,
    internal_mode: spec.required ? 'REQUIRED' : 'OPTIONAL',
    validator: spec.choices.map((choice) => `param == '${choice}'`).join(' || ') || undefined,
  };
}

const paramsOf = (specs: ParamSpec[]): Params =>
  Object.fromEntries(
    specs.filter((spec) => spec.in_form).map((spec) => [spec.name, paramOf(spec)]),
  );

const COMMON_SETTINGS = ['priority', 'run_as'];

/** The settings that the strict format passes to the program as written. */
export const SCRIPT_KEYS = ['script', 'command', 'args', 'entrypoint', 'init_command'];

/** The names that the strict format has beside `params` in a job of a step type. */
export function settingsOf(schema: TypeCatalog, stepType = '') {
  const type = typesIn(schema).find(({ name }) => name.toLowerCase() === stepType.toLowerCase());
  const shared = runsProcess(stepType) && schema.definitions?.stepTypes?.const.process_params;
  return [
    ...COMMON_SETTINGS,
    ...(type?.accepts_pod ? Object.keys(POD) : []),
    ...[...(type?.params ?? []), ...(shared || [])].map(({ name }) => name),
  ];
}

const COMMON_TYPES = [
  'Python',
  'Sql',
  'Notebook',
  'Shell',
  'Copy',
  'Dbt',
  'Spark',
  'Http',
  'Approval',
];
const rankOf = ({ name }: StepType) => [...COMMON_TYPES, name].indexOf(name);

/** The step types that have something to set, in the shape of job templates. */
export const builtInTemplates = (schema?: TypeCatalog) =>
  typesIn(schema)
    .filter(({ params }) => params.length)
    .sort((a, b) => rankOf(a) - rankOf(b))
    .map(({ name, summary, accepts_pod, params }) => {
      const own = paramsOf(params);
      return {
        job_type: name,
        description: plain(summary),
        params: accepts_pod && !own.kubernetes ? { ...own, ...POD } : own,
      };
    });
