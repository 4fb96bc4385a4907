import { useDenial } from '../../api/permissions';
import type { WorkflowDefinition, WorkflowOverviewResponse } from '../../api/types';
import { cli } from '../../lib/cli';
import { useCommands } from '../../lib/commands';
import { plural } from '../../lib/format';
import { valueText } from '../../lib/json';
import { formHref } from '../../lib/links';
import { withForms } from '../../lib/paramForms';
import { firesMoreThanDaily } from '../../lib/schedule';
import { Panel } from '../../ui/Panel';
import { ParamFields } from '../../ui/ParamFields';
import { ErrorNote } from '../../ui/states';
import { LocalTimeField, RunTimeField } from './RunTimeField';
import { useStart, type StartValues } from './useStart';
import { useUpload } from './useUpload';

/** What happens to a start now, unless it simply starts. */
function outlook({
  paused,
  nonterminal_instances: runs,
  properties_snapshot: { run_strategy },
}: WorkflowOverviewResponse) {
  const strategy = typeof run_strategy === 'object' ? run_strategy : undefined;
  const ahead = (runs?.CREATED ?? 0) + (runs?.IN_PROGRESS ?? 0);
  if (paused) return 'The workflow is paused: a new run waits until you resume it.';
  if (ahead < (strategy?.workflow_concurrency ?? 1)) return undefined;
  if (strategy?.rule === 'LAST_ONLY') return 'Starting a run stops the run in progress.';
  if (strategy?.rule === 'FIRST_ONLY')
    return 'A new run is stopped while another run is in progress.';
  return `A new run queues after ${plural(ahead, 'run')}.`;
}

export function StartForm({
  overview,
  version,
  initial,
}: {
  overview: WorkflowOverviewResponse;
  version: WorkflowDefinition;
  initial?: StartValues;
}) {
  const { workflow, metadata } = version;
  const { id } = workflow;
  const upload = useUpload(version);
  const params = withForms(workflow);
  // The form of 0.4.0 added this param. Its file lasts for one run, and the next restores the old rows.
  if (upload && workflow.param_schema?.source_file && params.source_file?.value === '')
    delete params.source_file;
  const { form, texts, time, startTime, change, values, problems, start, evaluate } = useStart(
    version,
    params,
    initial,
  );
  useCommands([
    {
      label: 'Start a run…',
      key: 's',
      run: () => form.current?.querySelector<HTMLElement>(':enabled')?.focus(),
    },
  ]);

  const command = cli(
    'run',
    id,
    ...Object.entries(values).flatMap(([name, { value, literal }]) => [
      '-p',
      `${name}=${valueText(literal ?? value)}`,
    ]),
  );
  // The CLI passes every value as it is.
  const hasReferences = Object.values(values).some(
    ({ value }) => value !== undefined && valueText(value).includes('$'),
  );
  const denial = useDenial(['run', `workflow:${id}`]);
  const note = denial ?? (!startTime.text && outlook(overview));
  return (
    <Panel
      title="Start a run"
      aside={
        Object.keys(params).length
          ? `params of version ${metadata.workflow_version_id}`
          : 'no params'
      }
    >
      <form
        ref={form}
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          start();
        }}
      >
        {upload && (
          <div className="row wrap">
            <span className="cut" title={upload}>
              Loads <b>{upload}</b>
            </span>
            <a className="btn small" href={formHref(id)}>
              Upload a newer file
            </a>
          </div>
        )}
        <ParamFields
          params={params}
          texts={texts}
          errors={problems.fields}
          onChange={(texts) => change({ texts })}
        />
        <RunTimeField
          workflow={workflow}
          hasClock={
            time.text
              ? time.text.includes('T')
              : !!initial?.time || firesMoreThanDaily(workflow.time_triggers)
          }
          value={time}
          onChange={(time) => change({ time })}
        />
        <LocalTimeField
          label="Start at"
          help={
            startTime.text
              ? `In ${startTime.zone}. The run gets the version that is active then.`
              : `Optional. A later time, in ${startTime.zone}.`
          }
          value={startTime}
          onChange={(startTime) => change({ startTime })}
        />
        {!!problems.refusal && <ErrorNote error={problems.refusal} />}
        <div className="row">
          <button
            className="btn primary grow"
            title={time.text || startTime.text || hasReferences ? undefined : command}
            disabled={!!denial}
          >
            {startTime.text ? 'Start later' : 'Start'}
          </button>
          <button type="button" className="btn" disabled={!!denial} onClick={evaluate}>
            Dry run
          </button>
        </div>
        {note && <p className="note">{note}</p>}
      </form>
    </Panel>
  );
}
