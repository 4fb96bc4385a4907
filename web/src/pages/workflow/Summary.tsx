import { request } from '../../api/client';
import { useApi } from '../../api/queries';
import { workflowPath } from '../../api/routes';
import type { Why, WorkflowDefinition, WorkflowOverviewResponse } from '../../api/types';
import { cli } from '../../lib/cli';
import { count, day } from '../../lib/format';
import { formHref } from '../../lib/links';
import { pins, togglePin } from '../../lib/settings';
import { useStore } from '../../lib/store';
import { nameOf } from '../../lib/users';
import { ActionButton } from '../../ui/actions';
import { Off } from '../../ui/Off';
import { reviewAction } from '../../ui/plan/RunActionDialog';
import { ResumeButton } from '../../ui/Resume';
import { Status } from '../../ui/status';
import { Lifecycle } from './Lifecycle';
import { useHasForm } from './useHasForm';

interface Props {
  overview: WorkflowOverviewResponse;
  version: WorkflowDefinition;
}

/** The state and the actions beside the title of a workflow. */
export function Summary({ overview, version }: Props) {
  const { metadata } = version;
  const { CREATED: queued = 0, IN_PROGRESS: running = 0 } = overview.nonterminal_instances ?? {};
  // The overview is Maestro's response, and cannot have these fields.
  const why = useApi(`${workflowPath(overview.workflow_id)}/why`).data;
  const text = `Owner ${nameOf(overview.properties_snapshot.owner)}, version ${metadata.workflow_version_id} of ${day(metadata.create_time)}`;
  return (
    <>
      {running > 0 && (
        <Status badge status="IN_PROGRESS">
          {count(running)} running
        </Status>
      )}
      {queued > 0 && (
        <Status badge status="CREATED">
          {count(queued)} queued
        </Status>
      )}
      {why?.off && <Off badge off={why.off} />}
      <span className="soft cut" title={text}>
        {text}
      </span>
      <Actions overview={overview} version={version} why={why} />
    </>
  );
}

function Actions({ overview, version, why }: Props & { why?: Why }) {
  const { workflow_id: id, paused } = overview;
  const { CREATED: queued = 0, IN_PROGRESS: running = 0 } = overview.nonterminal_instances ?? {};
  const pinned = useStore(pins).split(' ').includes(id);
  const hasForm = useHasForm(version);
  const pause = async () => {
    await request('PUT', `${workflowPath(id)}/actions/pause`);
    return 'New runs wait in the queue until you resume';
  };
  const stopAll = () =>
    reviewAction({
      title: `Stop all runs of ${id}?`,
      verb: 'Stop all',
      shown: {},
      send: (options) => request('PUT', `${workflowPath(id)}/actions/stop`, options),
      done: () => `The runs of ${id} are being stopped`,
      // If new runs keep coming, each plan is outdated before it is applied.
      regardless: 'Stop all, including new runs',
    });
  return (
    <div className="acts">
      <button className="btn quiet" onClick={() => togglePin(id)}>
        {pinned ? 'Unpin' : 'Pin'}
      </button>
      {running + queued > 1 && (
        <ActionButton
          label="Stop all…"
          requires={['run', `workflow:${id}`]}
          cli={cli('stop', id, '--all')}
          shortcut
          run={stopAll}
        />
      )}
      {paused ? (
        <ResumeButton id={id} shortcut />
      ) : (
        <ActionButton
          label="Pause"
          requires={['run', `workflow:${id}`]}
          cli={cli('workflow', 'pause', id)}
          shortcut
          run={pause}
        />
      )}
      {hasForm && (
        <a className="btn" href={formHref(id)}>
          Open form
        </a>
      )}
      <Lifecycle overview={overview} why={why} />
    </div>
  );
}
