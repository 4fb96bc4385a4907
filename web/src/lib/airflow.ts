// What the package tutti-airflow stores in definitions and outputs: see its names.py and run/outputs.py.
import type { Param, Params, StepBody, Workflow } from '../api/types';
import type { Kind } from './status';
import { unwrapSteps } from './steps';

const ENTRY = 'tutti._dags.step:';

/** `run` for a task, another word for a step that the package has added, and else undefined. */
export function airflowRoleOf(params?: Params) {
  const name = String((params?.python?.value as Params | undefined)?.function?.value);
  return name.startsWith(ENTRY) ? name.slice(ENTRY.length) : undefined;
}

/** The ID of a task, if that is not a valid step ID. */
export const taskTitleOf = ({ id, name }: Pick<StepBody, 'id' | 'name'>) =>
  /^task_\w*-[0-9a-f]{12}(\.task)?$/.test(id) ? name : undefined;

/** A generated step with any other status holds up its run, and is shown. */
export const isQuietKind = (kind: Kind) => ['ok', 'run', 'skip', 'idle'].includes(kind);

/** The rows of a list of steps, with task IDs as titles, and without quiet generated steps. */
export function taskRowsOf<Row extends { step_id: string }>(
  rows: Row[],
  workflow: Workflow | undefined,
  kindsOf: (row: Row) => Kind[],
) {
  const steps = new Map(unwrapSteps(workflow?.steps ?? []).map((step) => [step.id, step]));
  return rows.flatMap((row) => {
    const step = steps.get(row.step_id);
    if (step?.generated && kindsOf(row).every(isQuietKind)) return [];
    return [{ ...row, title: (step && taskTitleOf(step)) ?? row.step_id }];
  });
}

export const isDagInternal = ([name, { mode }]: [string, Param]) =>
  /^airflow_(dag|initiator)$/.test(name) && mode === 'CONSTANT';

const unescaped = (part: string) =>
  part.replace(/(-[0-9A-F]{2})+/g, (run) =>
    new TextDecoder().decode(Uint8Array.from(run.slice(1).split('-'), (hex) => parseInt(hex, 16))),
  );

/** The outputs of a task under Airflow's keys. `stored` locates the blob with its large XComs. */
export function taskValuesOf(outputs: Params) {
  const after = (prefix: RegExp): Params =>
    Object.fromEntries(
      Object.entries(outputs)
        .filter(([name]) => prefix.test(name))
        .map(([name, param]) => [unescaped(name.replace(prefix, '')), param]),
    );
  const mapIndex = outputs.map_index_name;
  return {
    xcoms: after(/^xcom(_|\.json\.)/),
    templates: { ...after(/^template\./), ...(mapIndex && { map_index_template: mapIndex }) },
    stored: blobOf(outputs['xcom.stored']),
  };
}

function blobOf(param?: Param) {
  try {
    return JSON.parse(String(param?.evaluated_result)) as {
      workflow_id: string;
      instance_id: number;
      sha256: string;
      size: number;
    };
  } catch {
    return undefined;
  }
}
