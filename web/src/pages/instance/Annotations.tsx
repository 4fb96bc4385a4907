import { request } from '../../api/client';
import { runPath } from '../../api/routes';
import type { RunSummary } from '../../api/types';
import { ActionButton } from '../../ui/actions';
import { Time } from '../../ui/Time';
import { isOpenFailure } from '../runs/selection';
import { NoteButton } from '../runs/RunNote';

/** The buttons that add a note to a run and acknowledge its failure. */
export function Annotations({ run }: { run: RunSummary }) {
  const { acknowledged } = run;
  const action = acknowledged ? 'unacknowledge' : 'acknowledge';
  return (
    <div className="row wrap annotations">
      <NoteButton run={run} />
      {acknowledged && (
        <span className="note">
          Acknowledged by {acknowledged.by}, <Time at={acknowledged.time} />
        </span>
      )}
      {(acknowledged || isOpenFailure(run)) && (
        <ActionButton
          className="small quiet"
          label={acknowledged ? 'Undo acknowledgement' : 'Acknowledge'}
          requires={['run', `workflow:${run.workflow_id}`]}
          shortcut
          run={async () => {
            await request('PUT', `${runPath(run)}/actions/${action}`);
            return acknowledged ? 'Removed the acknowledgement' : 'Acknowledged the failure';
          }}
        />
      )}
    </div>
  );
}
