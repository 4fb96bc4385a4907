import './move.css';
import { useRef, useState } from 'react';
import type { Permission } from '../../api/permissions';
import { Page } from '../../frame/Page';
import { SelectField, TextField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import { CreateForm, idFrom } from '../new/CreateForm';
import { EndpointFields } from './EndpointFields';
import { PreviewPanel } from './PreviewPanel';
import { keyColumns, settingsOf, type Endpoint } from './settings';

const MODES: [string, string][] = [
  ['', 'Choose…'],
  ['replace', 'Replace all rows'],
  ['append', 'Append to the existing rows'],
  ['merge', 'Merge: update matching rows and add the rest'],
];

const reportValidity = (container: Element | null) =>
  [...(container?.querySelectorAll<HTMLInputElement>('.field') ?? [])].every((field) =>
    field.reportValidity(),
  );

export default function MovePage() {
  const [source, setSource] = useState<Endpoint>({ kind: 'table', values: {} });
  const [target, setTarget] = useState<Endpoint>({ kind: 'file', values: {} });
  const [chosenMode, setMode] = useState('');
  const [key, setKey] = useState('');
  const sourceFields = useRef<HTMLDivElement>(null);
  const from = settingsOf(source, 'from');
  const to = settingsOf(target, 'to');
  // Replacing the rows of a table loses data, so only a file has that as its default.
  const mode = chosenMode || (target.kind === 'file' ? 'replace' : '');
  const copy = {
    from,
    to,
    mode: mode || undefined,
    key: mode === 'merge' ? keyColumns(key) : undefined,
  };
  const targetName = String(to.table ?? to.path ?? 'data').replace(/^.*\/|\$\{\w+\}/g, '');
  const permissions = [...new Set([from.connection, to.connection])]
    .filter(Boolean)
    .map((name): Permission => ['run', `connection:${name}`]);
  return (
    <Page
      className="p-new p-move tight"
      crumbs={[{ label: 'Workflows', href: '/w' }, { label: 'Move data' }]}
      cli="tutti push workflow.yaml"
      live={false}
    >
      <div className="title">
        <h1>Move data</h1>
        <span className="soft">Copy rows between tables, files and spreadsheets.</span>
      </div>
      <CreateForm
        defaultId={idFrom(`copy_${targetName}`)}
        defaultWhen="schedule"
        definition={{ jobs: [{ job: { id: 'copy', copy } }] }}
        permissions={permissions}
      >
        {({ id }) => (
          <>
            <Panel title="Source">
              <div className="form" ref={sourceFields}>
                <EndpointFields side="from" endpoint={source} onChange={setSource} />
              </div>
            </Panel>
            <PreviewPanel
              key={JSON.stringify(from)}
              workflow={id}
              from={from}
              checkSource={() => reportValidity(sourceFields.current)}
            />
            <Panel title="Target">
              <div className="form">
                <EndpointFields side="to" endpoint={target} onChange={setTarget} />
                <SelectField
                  label="Mode"
                  required
                  options={MODES}
                  value={mode}
                  onChange={setMode}
                />
                {mode === 'merge' && (
                  <TextField
                    label="Key columns"
                    help="The columns that identify a row, separated by commas."
                    required
                    value={key}
                    onChange={setKey}
                  />
                )}
              </div>
            </Panel>
          </>
        )}
      </CreateForm>
    </Page>
  );
}
