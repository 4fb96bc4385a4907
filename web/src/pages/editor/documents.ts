import { isMap, isSeq, parseDocument, Scalar, stringify } from 'yaml';
import type { Params } from '../../api/types';

const STYLE = { lineWidth: 0, flowCollectionPadding: false };

/** The server reads YAML 1.1, where `no` and `010` need quotes. */
export const toYaml = (value: unknown) => stringify(value, { ...STYLE, schema: 'yaml-1.1' });

const decimal = (value: unknown) => Object.assign(new Scalar(value), { minFractionDigits: 1 });

/** Params as keys and values from which the server takes the same types. */
export function paramKeys(params: Params): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(params).map(([name, { type, value }]) => {
      if (type === 'MAP') {
        const typed = Object.values(value as Params).every((entry) => entry?.type);
        return [`${name}<pmap>`, typed ? paramKeys(value as Params) : value];
      }
      if (Array.isArray(value) && !value.length) return [`${name}<${type}>`, []];
      if (type === 'DOUBLE_ARRAY') return [name, (value as number[]).map(decimal)];
      return [name, type === 'DOUBLE' ? decimal(value) : value];
    }),
  );
}

/** Under `job_params` no name is taken for a key of the job. */
export const jobOf = (id: string, type: string, params: Params) => ({
  job: { id, type, job_params: Object.keys(params).length ? paramKeys(params) : undefined },
});

/** Adds a job that runs after another, or at the start. Comments and spellings stay. */
export function withJob(text: string, item: ReturnType<typeof jobOf>, after: string) {
  const document = parseDocument(text, { schema: 'failsafe' });
  const workflow = document.get('workflow') ?? document.get('Workflow');
  const jobs = isMap(workflow) && workflow.get('jobs');
  if (document.errors.length || !isMap(workflow) || !isSeq(jobs))
    throw new Error('The YAML must be a valid workflow with a list of jobs.');
  const bodies = jobs.items.map((each) => isMap(each) && each.items[0]?.value);
  const at = bodies.findIndex((body) => isMap(body) && body.get('id') === after);
  jobs.flow = false;
  jobs.items.splice(at + 1, 0, parseDocument(toYaml(item), { schema: 'failsafe' }).contents);

  const earlier = bodies[at];
  if (isMap(earlier)) {
    const dag = workflow.get('dag');
    const edges = earlier.get('transition') ?? (isMap(dag) && dag.get(after));
    // In front, since OTHERWISE must stay the last.
    if (isSeq(edges)) edges.items.unshift(new Scalar(item.job.id));
    else if (isMap(edges)) edges.setIn(['successors', item.job.id], 'true');
    else if (String(dag).toLowerCase() !== 'sequential')
      earlier.set('transition', document.createNode([item.job.id], { flow: true }));
  }
  return document.toString(STYLE);
}
