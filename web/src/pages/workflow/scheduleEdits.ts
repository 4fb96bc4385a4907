// Adds or removes a schedule by editing the source of the active version and pushing it.
import { get } from '../../api/client';
import { versionPath } from '../../api/routes';
import type { TimeTrigger, WorkflowDefinition } from '../../api/types';
import { confirm } from '../../lib/feedback';
import { toJson } from '../../lib/json';
import type { ScheduleEntry } from '../../lib/schedule';
import { plainMessage, push, validate } from '../editor/validation';
import { withoutSchedule, withSchedule } from './scheduleText';

const timingOf = ({ cron, expression, interval, timezone }: TimeTrigger) =>
  toJson([cron, expression, interval, timezone]);

/** The server checks that the edit has the expected effect. Returns false if the user cancels. */
async function pushEdit(
  { workflow: { id }, metadata: { workflow_version_id: version } }: WorkflowDefinition,
  edit: (text: string) => string,
  isExpected: (triggers: TimeTrigger[]) => boolean,
) {
  const text = edit((await get(`${versionPath(id, version)}/source`)).text);
  const { errors, definition, base_version_id, changes } = await validate(text);
  if (errors.length) throw new Error(errors.map(plainMessage).join('. '));
  if (base_version_id !== version)
    throw new Error(`${id} has changed since this page was loaded. Try again.`);
  if (definition?.is_active === false || !isExpected(definition?.workflow.time_triggers ?? []))
    throw new Error(`This form cannot change the schedules in the YAML of ${id}. Use the editor.`);
  const others = changes
    .map(({ path }) => path)
    .filter((path) => path !== 'workflow.time_triggers');
  const question = {
    title: 'Push anyway?',
    text: `Pushing the YAML of version ${version} with this edit also changes ${others.join(', ')}.`,
    verb: 'Push',
  };
  if (others.length && !(await confirm(question))) return false;
  await push(text);
  return true;
}

export function addSchedule(version: WorkflowDefinition, entry: ScheduleEntry) {
  const before = version.workflow.time_triggers ?? [];
  const distinct = (triggers: TimeTrigger[]) => new Set(triggers.map(timingOf)).size;
  return pushEdit(
    version,
    (text) => withSchedule(text, entry),
    (after) => {
      if (after.length !== before.length + 1) return false;
      if (distinct(after) > distinct(before)) return true;
      throw new Error(`${version.workflow.id} already has this schedule.`);
    },
  );
}

export function removeSchedule(version: WorkflowDefinition, position: number) {
  const kept = (version.workflow.time_triggers ?? []).toSpliced(position, 1);
  const key = (triggers: TimeTrigger[]) =>
    triggers.map((trigger) => timingOf(trigger) + toJson(trigger.params)).join();
  return pushEdit(
    version,
    (text) => withoutSchedule(text, position),
    (after) => key(after) === key(kept),
  );
}
