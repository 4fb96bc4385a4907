import './workflow.css';
import { request } from '../../api/client';
import { useApi, useRenewOnChange } from '../../api/queries';
import { versionPath, workflowPath } from '../../api/routes';
import type { WorkflowDefinition, WorkflowOverviewResponse } from '../../api/types';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { count, day } from '../../lib/format';
import { editorHref, formHref, queryString, workflowHref } from '../../lib/links';
import { pins, togglePin } from '../../lib/settings';
import { formStepOf } from '../../lib/steps';
import { useStore } from '../../lib/store';
import { useStoredId } from '../../lib/storedId';
import { useSegments, useUrlQuery } from '../../lib/url';
import { nameOf } from '../../lib/users';
import { ActionButton } from '../../ui/actions';
import { Description } from '../../ui/Description';
import { reviewAction } from '../../ui/plan/RunActionDialog';
import { ResumeButton } from '../../ui/Resume';
import { Loaded } from '../../ui/states';
import { Status } from '../../ui/status';
import { Backfills } from '../calendar/Backfills';
import { CalendarTab } from '../calendar/CalendarTab';
import { DefinitionGraph } from './DefinitionGraph';
import { DeployedFrom } from './DeployedFrom';
import { Durations } from './Durations';
import { Definition, Versions } from './history';
import { Lifecycle } from './Lifecycle';
import { NextStarts } from './NextStarts';
import { RunGrid } from './RunGrid';
import { StartForm } from './StartForm';

/** A workflow that is deleted and pushed again repeats its version numbers, but not this time. */
const revisionOf = (overview: WorkflowOverviewResponse) =>
  `${overview.active_version_id} ${overview.latest_version_id} ${overview.properties_snapshot.create_time}`;

export default function WorkflowPage() {
  const [id = ''] = useSegments();
  const { tab: named = 'runs', version: shown } = useUrlQuery();
  const tab = named === 'changes' ? 'versions' : named;
  const overview = useApi(`${workflowPath(id)}/overview`);
  useRenewOnChange(`${workflowPath(id)}/versions/`, overview.data && revisionOf(overview.data));
  const number = overview.data?.default_version_id;
  const version = useApi(!!number && versionPath(id, number), {
    live: false,
    keep: true,
  });
  useStoredId(id, overview.data?.workflow_id);
  const renamedTo = version.data?.workflow.renamed_to;
  const about = version.data?.workflow.description?.trim() || version.data?.workflow.name;
  const command =
    tab === 'runs' || tab === 'calendar'
      ? cli('runs', id)
      : cli('get', id, '--definition', shown && '--version', shown);
  const tabLink = (name: string) => ({
    href: workflowHref(id, name === 'runs' ? {} : { tab: name }),
    'aria-current': tab === name ? ('page' as const) : undefined,
  });
  return (
    <Page
      className="p-workflow tight"
      crumbs={[{ label: 'Workflows', href: '/w' }, { label: renamedTo ?? id }]}
      cli={command}
    >
      <div className="title">
        <h1>{renamedTo ?? id}</h1>
        {renamedTo && <span className="note">Renamed from {id}</span>}
        {overview.data && version.data && (
          <Summary overview={overview.data} version={version.data} />
        )}
      </div>
      {about && about !== id && <Description text={about} />}
      {version.data?.deployment && <DeployedFrom deployment={version.data.deployment} />}
      <nav className="tabs" aria-label="Parts">
        <a {...tabLink('runs')}>Runs</a>
        <a {...tabLink('calendar')}>Calendar</a>
        <a {...tabLink('durations')}>Durations</a>
        <a {...tabLink('definition')}>Definition</a>
        <a {...tabLink('versions')}>Versions</a>
        <a href={`/s${queryString({ workflow: id })}`}>Lineage</a>
      </nav>
      <Loaded query={overview}>
        {(overview) => {
          if (tab === 'calendar') return <CalendarTab id={id} workflow={version.data?.workflow} />;
          if (tab === 'definition')
            return <Definition id={id} version={shown ?? overview.default_version_id} />;
          if (tab === 'versions') return <Versions overview={overview} />;
          if (tab === 'durations') return <Durations id={id} />;
          return (
            <Loaded query={version}>
              {(version) => <Runs overview={overview} version={version} />}
            </Loaded>
          );
        }}
      </Loaded>
    </Page>
  );
}

interface Props {
  overview: WorkflowOverviewResponse;
  version: WorkflowDefinition;
}

function Summary({ overview, version: { metadata, deployment, workflow } }: Props) {
  const { workflow_id: id, paused } = overview;
  const { CREATED: queued = 0, IN_PROGRESS: running = 0 } = overview.nonterminal_instances ?? {};
  const pinned = useStore(pins).split(' ').includes(id);
  const text = `Owner ${nameOf(overview.properties_snapshot.owner)}, version ${metadata.workflow_version_id} of ${day(metadata.create_time)}`;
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
      {paused && <Status badge status="PAUSED" />}
      {!overview.active_version_id && (
        <Status badge status="DISABLED">
          No active version
        </Status>
      )}
      <span className="soft cut" title={text}>
        {text}
      </span>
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
            cli={cli('pause', id)}
            shortcut
            run={pause}
          />
        )}
        {!deployment && formStepOf(workflow.steps) && (
          <a className="btn" href={formHref(id)}>
            Open form
          </a>
        )}
        <a className="btn" href={editorHref(id)}>
          {deployment ? 'Source' : 'Edit'}
        </a>
        <Lifecycle overview={overview} />
      </div>
    </>
  );
}

function Runs({ overview, version }: Props) {
  const { runs = 40, cursor } = useUrlQuery();
  const grid = useApi(`${workflowPath(overview.workflow_id)}/grid`, {
    query: { runs, cursor },
    keep: true,
  });
  return (
    <div className="cols">
      <div>
        <Loaded query={grid}>
          {(data) => (
            <RunGrid
              grid={data}
              workflow={version.workflow}
              hasRun={!!overview.latest_instance_id}
            />
          )}
        </Loaded>
        <DefinitionGraph version={version} grid={grid.data} />
      </div>
      <div>
        <Backfills id={overview.workflow_id} activeOnly />
        <StartForm overview={overview} version={version} />
        <NextStarts version={version} latest={overview.latest_version_id} />
      </div>
    </div>
  );
}
