import { useState } from 'react';
import { request } from '../../api/client';
import { useDenial } from '../../api/permissions';
import type { Breakpoint } from '../../api/types';
import { useDebounced } from '../../lib/hooks';
import { workflowHref } from '../../lib/links';
import { useUrlQuery } from '../../lib/url';
import { Button } from '../../ui/actions';
import { TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { useSearchPage } from '../../ui/Pager';
import { Time } from '../../ui/Time';
import { Intro, RecordList, RemoveButton } from './parts';

const ROUTE = '/workflows/steps/breakpoints';

function BreakpointForm({ onClose }: { onClose: () => void }) {
  const [workflow, setWorkflow] = useState('');
  const [step, setStep] = useState('');
  const settledWorkflow = useDebounced(workflow.trim());
  const denial = useDenial(!!settledWorkflow && ['run', `workflow:${settledWorkflow}`]);
  const save = async () => {
    const body = { workflow_id: workflow.trim(), step_id: step.trim() };
    await request('POST', ROUTE, { body });
    return `Set a breakpoint at ${body.workflow_id}/${body.step_id}`;
  };
  return (
    <FormDialog title="New breakpoint" denial={denial} save={save} onClose={onClose}>
      <TextField label="Workflow ID" required value={workflow} onChange={setWorkflow} />
      <TextField label="Step ID" required value={step} onChange={setStep} />
    </FormDialog>
  );
}

export function Breakpoints() {
  const query = useSearchPage('/breakpoints', { cursor: useUrlQuery().after });
  const [isCreating, setCreating] = useState(false);
  return (
    <>
      <Intro text="A breakpoint pauses a step before it starts, in every run of its workflow.">
        <Button className="primary" onClick={() => setCreating(true)}>
          New breakpoint
        </Button>
      </Intro>
      <RecordList<Breakpoint>
        label="Breakpoints"
        query={query}
        empty="No breakpoints"
        rowKey={(row) => `${row.workflow_id} ${row.step_id}`}
        columns={{
          Workflow: (row) => (
            <a className="strong" href={workflowHref(row.workflow_id)}>
              {row.workflow_id}
            </a>
          ),
          Step: (row) => row.step_id,
          Created: (row) => (
            <span className="soft">
              <Time at={row.create_time} /> by {row.created_by}
            </span>
          ),
        }}
        actions={({ workflow_id: workflowId, step_id: stepId }) => (
          <RemoveButton
            verb="Remove"
            subject={`the breakpoint at ${workflowId}/${stepId}`}
            effect="The steps that are paused at it resume."
            requires={['run', `workflow:${workflowId}`]}
            remove={() => request('DELETE', ROUTE, { query: { workflowId, stepId } })}
          />
        )}
      />
      {isCreating && <BreakpointForm onClose={() => setCreating(false)} />}
    </>
  );
}
