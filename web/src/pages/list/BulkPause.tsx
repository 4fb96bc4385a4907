import { request } from '../../api/client';
import type { QueryOf } from '../../api/routes';
import type { BulkChange } from '../../api/types';
import { cli } from '../../lib/cli';
import { confirm } from '../../lib/feedback';
import { plural } from '../../lib/format';
import { ActionButton } from '../../ui/actions';

type Filter = QueryOf<'/workflows/actions/pause', 'PUT'>;

/** Goes through all pages, and returns how many workflows have changed. */
async function changeAll(action: 'pause' | 'resume', query: Filter) {
  let changed = 0;
  let page: BulkChange | undefined;
  do {
    page = await request('PUT', `/workflows/actions/${action}`, {
      query: { ...query, cursor: page?.page_info.end_cursor },
    });
    changed += page.changed.length;
    const [failure] = page.failed;
    if (failure)
      throw new Error(
        `Stopped after ${plural(changed, 'workflow')} at ${failure.workflow_id}: ${failure.message}`,
      );
  } while (page.page_info.has_next_page);
  return changed;
}

export function BulkPause({
  verb,
  filter,
  flags,
}: {
  verb: 'Pause' | 'Resume';
  filter: Filter;
  flags: string[];
}) {
  const action = verb === 'Pause' ? 'pause' : 'resume';
  const run = async () => {
    const touched = await changeAll(action, { ...filter, dry_run: true });
    if (!touched) return `There is nothing to ${action}`;
    const text =
      verb === 'Pause'
        ? 'New runs wait in the queue. Runs in progress continue.'
        : 'Their queued runs will start.';
    if (!(await confirm({ title: `${verb} ${plural(touched, 'workflow')}?`, text, verb })))
      return 'Nothing has changed';
    return `${verb}d ${plural(await changeAll(action, filter), 'workflow')}`;
  };
  return <ActionButton label={`${verb} these…`} cli={cli(action, ...flags)} shortcut run={run} />;
}
