import { get, isForbidden, request } from '../../api/client';
import { ifWorkflowUnchanged } from '../../api/records';
import { versionPath, workflowPath } from '../../api/routes';
import type { Why, WorkflowOverviewResponse } from '../../api/types';
import { confirm } from '../../lib/feedback';
import { sentence } from '../../lib/format';
import { navigate } from '../../lib/url';
import { ActionButton } from '../../ui/actions';
import { Menu } from '../../ui/Menu';

/** A sentence about the workflows that call this one; empty if there are none. */
async function callersOf(name: string) {
  const page = await get('/usages', { kind: 'workflow', name, first: 10 }).catch(() => undefined);
  if (!page) return 'Its callers could not be checked. ';
  const callers = page.elements.map(({ workflow_id, owner }) => `${workflow_id} (${owner})`);
  if (page.page_info.has_next_page) callers.push('possibly others');
  return callers.length ? `Called by: ${callers.join(', ')}. ` : '';
}

interface Props {
  overview: WorkflowOverviewResponse;
  why?: Why;
}

/** The buttons that disable, enable and delete a workflow. */
export function Lifecycle({ overview, why }: Props) {
  const { workflow_id: id, latest_version_id: latest } = overview;
  const route = workflowPath(id);
  const ifSameActive = { query: ifWorkflowUnchanged(overview, overview.active_version_id) };
  // The latest version may be the one that a rollback has replaced, or an edit since then.
  const versionsToEnable =
    overview.active_version_id || !why
      ? []
      : [...new Set([why.version_to_enable ?? latest, latest])];
  const deactivate = async () => {
    await request('PUT', `${route}/actions/deactivate`, ifSameActive);
    return `Disabled ${id}`;
  };
  async function remove() {
    try {
      await request('DELETE', route, { query: ifWorkflowUnchanged(overview, latest) });
    } catch (error) {
      if (!isForbidden(error) || !overview.active_version_id) throw error;
      const text = `${sentence((error as Error).message)} A disabled workflow starts no scheduled or triggered runs.`;
      const agrees = await confirm({
        title: `Disable ${id} instead?`,
        text,
        verb: 'Disable',
      });
      return agrees ? deactivate() : undefined;
    }
    navigate('/w');
    return `Deleted ${id}`;
  }
  return (
    <>
      {versionsToEnable.map((version, index) => (
        <ActionButton
          key={version}
          label={index === 0 ? `Enable version ${version}` : `Enable latest version ${version}`}
          requires={['edit', `workflow:${id}`]}
          run={async () => {
            await request('PUT', `${versionPath(id, version)}/actions/activate`, ifSameActive);
            return `New runs of ${id} use version ${version}`;
          }}
        />
      ))}
      {why?.off?.causes.some((cause) =>
        ['schedule_disabled', 'signals_disabled'].includes(cause),
      ) && (
        <ActionButton
          label="Enable triggers"
          requires={['edit', `workflow:${id}`]}
          run={async () => {
            await request('POST', `${route}/properties`, {
              body: {
                properties: { time_trigger_disabled: false, signal_trigger_disabled: false },
              },
            });
            return `Enabled the triggers of ${id}`;
          }}
        />
      )}
      <Menu>
        {!!overview.active_version_id && (
          <ActionButton
            label="Disable…"
            requires={['edit', `workflow:${id}`]}
            confirm={async () => ({
              title: `Disable ${id}?`,
              text: `${await callersOf(id)}Its schedules and signals start no runs until you enable it or push a version. Missed times are skipped, not queued.`,
              verb: 'Disable',
            })}
            run={deactivate}
          />
        )}
        <ActionButton
          className="danger"
          label="Delete…"
          requires={['edit', `workflow:${id}`]}
          confirm={async () => ({
            title: `Delete ${id}?`,
            text: `${await callersOf(id)}All its versions, runs and logs are deleted permanently. Stop any queued or running runs first.`,
            verb: 'Delete workflow',
          })}
          run={remove}
        />
      </Menu>
    </>
  );
}
