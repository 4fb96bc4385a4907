import { useState } from 'react';
import { request } from '../../api/client';
import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import type { Environment } from '../../api/types';
import { showDialog } from '../../lib/feedback';
import { valueText } from '../../lib/json';
import { parseScope, projectHref, SCOPE } from '../../lib/scope';
import { useUrlQuery } from '../../lib/url';
import { Button } from '../../ui/actions';
import { TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { Time } from '../../ui/Time';
import { Intro, RecordList, RemoveButton, State } from '../admin/parts';
import { PromoteButton } from './redeploy';

function EnvironmentForm({ onClose }: { onClose: () => void }) {
  const [typed, setTyped] = useState('');
  const save = async () => {
    const name = `${SCOPE.project}@${typed.trim()}`;
    await request('PUT', `/environments/${segment(name)}`, { body: {} });
    return `${name} is ready`;
  };
  return (
    <FormDialog title="New environment" verb="Create" save={save} onClose={onClose}>
      <TextField
        label="Name"
        placeholder="staging"
        help="It starts empty, with the settings of its class in tutti.yaml."
        required
        value={typed}
        onChange={setTyped}
      />
    </FormDialog>
  );
}

function Values({ of = {} }: { of?: object }) {
  const lines = Object.entries(of).map(([name, value]) => (
    <p key={name}>
      {name}: <code>{valueText(value)}</code>
    </p>
  ));
  return lines.length ? <div>{lines}</div> : 'None';
}

const actions = ({ name, status }: Environment) =>
  status === 'DELETING' ? (
    <State kind="wait">Deleting</State>
  ) : (
    <>
      <PromoteButton from={parseScope(name).environment} />
      <RemoveButton
        verb="Delete"
        subject={`the environment ${name}`}
        effect="This stops its runs, and deletes its workflows, history, connections and secrets. Data in other systems stays."
        requires={['edit', `project:${name}`]}
        remove={() => request('DELETE', `/environments/${segment(name)}`)}
      />
    </>
  );

export function Environments() {
  const query = useApi('/environments', {
    query: { project: SCOPE.project, first: 50, cursor: useUrlQuery().after },
    live: false,
    everyMs: 5000,
  });
  return (
    <>
      <Intro text="An environment runs the project's files beside production, with its own connections, secrets and parameter values.">
        <Button
          className="primary"
          onClick={() => showDialog((close) => <EnvironmentForm onClose={close} />)}
        >
          New environment
        </Button>
      </Intro>
      <RecordList<Environment>
        label="Environments"
        query={query}
        empty="No environments"
        rowKey={(row) => row.name}
        columns={{
          Name: ({ name }) => (
            <a className="strong" href={projectHref(name)}>
              {parseScope(name).environment}
            </a>
          ),
          Parameters: (row) => <Values of={row.params} />,
          'Shared connections': (row) => <Values of={row.class?.connections} />,
          Triggers: (row) => (row.triggers ? 'On' : 'Off'),
          Expires: (row) => (row.expire_time ? <Time at={row.expire_time} /> : 'Never'),
        }}
        actions={actions}
      />
    </>
  );
}
