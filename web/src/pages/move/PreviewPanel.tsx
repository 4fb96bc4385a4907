import '../results/results.css';
import { useEffect, useRef, useState } from 'react';
import { parse } from 'yaml';
import { useDenial } from '../../api/permissions';
import { previewSource } from '../../api/probes';
import type { Params, PreviewRequest } from '../../api/types';
import { askUserName } from '../../lib/feedback';
import { toJson } from '../../lib/json';
import { userName } from '../../lib/settings';
import { Panel } from '../../ui/Panel';
import { ErrorNote } from '../../ui/states';
import { uploadBundle, type Bundle } from '../new/bundle';
import { jobKeys, keysIn, textIn } from '../new/yamlPatch';
import { readDataReport } from '../results/dataReport';
import { DataTables } from '../results/DataTables';
import { LoadPlan } from './LoadPlan';

interface Props {
  workflow: string;
  /** The source is read from here, so that it includes the options without a field. */
  yaml: string;
  params: Params;
  bundle?: Bundle;
}

interface State {
  busy?: boolean;
  waitsFor?: string;
  artifact?: unknown;
  error?: unknown;
}

/** Points out missing input in the fields of the source. */
const checkSource = () =>
  [
    ...document.querySelectorAll<HTMLInputElement>('[data-source] :is(input, select, textarea)'),
  ].every((field) => field.reportValidity());

export function PreviewPanel({ workflow, yaml, params, bundle }: Props) {
  const document = keysIn(parse(yaml, { intAsBigInt: true }));
  const job = jobKeys(keysIn(document.workflow));
  const longForms = Object.entries(params).map(([name, { type, value, expression }]) => [
    name,
    { type, value, expression },
  ]);
  const { from, ...settings } = keysIn(job.copy);
  const { columns, rename, column_names, add_columns, null_values, new_columns } = settings;
  const to = keysIn(settings.to);
  const isTargetDenied = useDenial(!!to.connection && ['run', `connection:${to.connection}`]);
  const hasTarget = to.path || (to.connection && (to.table || to.spreadsheet) && settings.mode);
  // A preview has no edition.
  const isTable = to.table || to.format === 'delta';
  const evolve = settings.evolve ?? (isTable && Number(document.tutti) >= 2 ? true : undefined);
  const own =
    hasTarget && !isTargetDenied
      ? settings
      : { columns, rename, column_names, add_columns, null_values, new_columns };
  const type = textIn(job.sub_type ?? job.type);
  const template = /^(copy)?$/i.test(type) ? undefined : type;
  const source = {
    from: keysIn(from),
    // A template may require its target. Otherwise, the target can still be incomplete.
    copy: template ? settings : { ...own, evolve },
    template,
    bundle: textIn(job.bundle) || undefined,
    params: Object.fromEntries(longForms),
    job_params: job.params ? keysIn(job.params) : undefined,
  };
  // A new key discards the rows, and cancels a preview.
  return <Rows key={toJson(source)} workflow={workflow} source={source} bundle={bundle} />;
}

function Rows({
  workflow,
  source,
  bundle,
}: Pick<Props, 'workflow' | 'bundle'> & { source: PreviewRequest }) {
  const { from } = source;
  const [{ busy, waitsFor, artifact, error }, setState] = useState<State>({});
  const running = useRef<AbortController>(undefined);
  const denial = useDenial(!!from.connection && ['run', `connection:${from.connection}`]);
  useEffect(() => () => running.current?.abort(), []);

  async function preview() {
    if (!checkSource() || !(userName.get() || (await askUserName()))) return;
    const { signal } = (running.current = new AbortController());
    const update = (state: State) => signal.aborted || setState(state);
    update({ busy: true });
    try {
      await uploadBundle(workflow, bundle);
      const onWait = (message?: string) => update({ busy: true, waitsFor: message });
      const { ok, message, data } = await previewSource(workflow, source, { signal, onWait });
      update(ok ? { artifact: data ?? {} } : { error: new Error(message) });
    } catch (failure) {
      update({ error: failure });
    }
  }

  function cancel() {
    running.current?.abort();
    setState({});
  }

  const status = busy
    ? `Reading the first rows… ${waitsFor ?? ''}`
    : 'A preview reads the first rows of the source and changes nothing.';
  return (
    <Panel
      title="Preview"
      aside={
        <button
          type="button"
          className="btn small"
          disabled={!!denial}
          onClick={busy ? cancel : () => void preview()}
        >
          {busy ? 'Cancel the preview' : 'Preview the first rows'}
        </button>
      }
    >
      {artifact ? (
        <>
          <DataTables report={readDataReport(artifact)} />
          <LoadPlan artifact={artifact} />
        </>
      ) : (
        <div className="pad soft">
          {error ? <ErrorNote error={error} /> : <p role="status">{denial ?? status}</p>}
        </div>
      )}
    </Panel>
  );
}
