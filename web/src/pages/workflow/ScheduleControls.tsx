import { useState } from 'react';
import type { TimeTrigger, WorkflowDefinition } from '../../api/types';
import {
  describeBounds,
  describeTrigger,
  entryOf,
  everyMorning,
  scheduleOf,
  type Schedule,
  type ScheduleEntry,
} from '../../lib/schedule';
import { ActionButton, Button } from '../../ui/actions';
import { ScheduleFields } from '../../ui/ScheduleFields';

/** The edits need a YAML library, which is not in the initial bundle. */
const loadEdits = () => import('./scheduleEdits');

export interface VersionProps {
  version: WorkflowDefinition;
  /** The number of the latest version, which a push must still find. */
  latest: number;
}

interface FormProps {
  version: WorkflowDefinition;
  initial: Schedule;
  /** Returns false if the user cancels. */
  push: (entry: ScheduleEntry) => Promise<boolean>;
  onSaved: () => void;
}

function ScheduleForm({ version: { workflow, is_active }, initial, push, onSaved }: FormProps) {
  const [schedule, setSchedule] = useState(initial);
  const save = async () => {
    const entry = entryOf(schedule);
    if (!(await push(entry))) return 'Nothing has changed';
    onSaved();
    const when = is_active ? 'is scheduled' : 'is scheduled once you enable its latest version';
    return `${workflow.id} ${when}: ${describeTrigger(entry, workflow.calendar)}`;
  };
  return (
    <>
      <ScheduleFields value={schedule} onChange={setSchedule} />
      <ActionButton
        className="primary"
        label="Save schedule"
        disabled={!schedule.time}
        run={save}
      />
    </>
  );
}

export function NewSchedule({ version, latest }: VersionProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button
        requires={['edit', `workflow:${version.workflow.id}`]}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        {isOpen ? 'Cancel' : 'Add a schedule'}
      </Button>
      {isOpen && (
        <ScheduleForm
          version={version}
          initial={everyMorning()}
          push={async (entry) => (await loadEdits()).addSchedule(version, latest, entry)}
          onSaved={() => setOpen(false)}
        />
      )}
    </>
  );
}

interface RowProps extends VersionProps {
  trigger: TimeTrigger;
  position: number;
  isEditable: boolean;
  hasSource: boolean;
}

export function ScheduleRow({
  version,
  latest,
  trigger,
  position,
  isEditable,
  hasSource,
}: RowProps) {
  const { id, calendar } = version.workflow;
  const { cron, timezone = 'UTC' } = trigger;
  const [isOpen, setOpen] = useState(false);
  const bounds = describeBounds(trigger);
  const remove = async () =>
    (await (await loadEdits()).removeSchedule(version, latest, position))
      ? 'The schedule is removed'
      : 'Nothing has changed';
  return (
    <>
      <div className="row">
        <span className="grow soft" title={cron}>
          {describeTrigger(trigger, calendar)}, {timezone}
        </span>
        {isEditable && hasSource && cron && (
          <Button
            className="small quiet"
            requires={['edit', `workflow:${id}`]}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {isOpen ? 'Cancel' : 'Change'}
          </Button>
        )}
        {isEditable && (
          <ActionButton
            className="small quiet"
            label="Remove…"
            requires={['edit', `workflow:${id}`]}
            confirm={{
              title: 'Remove this schedule?',
              text: `${id} gets a new version without "${describeTrigger(trigger, calendar)}".`,
              verb: 'Remove',
            }}
            run={remove}
          />
        )}
      </div>
      {bounds && <p className="note bounds">{bounds}</p>}
      {isOpen && cron && (
        <ScheduleForm
          version={version}
          initial={scheduleOf(cron, timezone)}
          push={async (entry) =>
            (await loadEdits()).changeSchedule(version, latest, position, entry)
          }
          onSaved={() => setOpen(false)}
        />
      )}
    </>
  );
}
