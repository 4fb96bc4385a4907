import { useState } from 'react';
import { get, path, request } from '../../api/client';
import { useApi } from '../../api/queries';
import type { Reason, TimeTrigger } from '../../api/types';
import { clock, day, relative } from '../../lib/format';
import { toJson } from '../../lib/json';
import { signalHref } from '../../lib/links';
import { describeTrigger, everyMorning, triggerOf, type Schedule } from '../../lib/schedule';
import { timeZone } from '../../lib/settings';
import { ActionButton, Button } from '../../ui/actions';
import { Panel } from '../../ui/Panel';
import { ScheduleFields } from '../../ui/ScheduleFields';
import { Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';
import type { Version } from './types';

/** The other fields of a version's metadata are its `extra_info`. */
const METADATA_FIELDS = [
  'workflow_id',
  'workflow_version_id',
  'create_time',
  'version_author',
  'git_info',
];

/** Triggers are part of the definition, so this pushes a version. It builds on a fresh read. */
async function replaceTrigger(id: string, old: TimeTrigger, ...added: TimeTrigger[]) {
  const { workflow, is_active, metadata } = await get<Version>(
    path`/workflows/${id}/versions/default`,
  );
  const key = (trigger: TimeTrigger) => toJson(Object.entries(trigger).sort());
  const kept = workflow.time_triggers?.filter((trigger) => key(trigger) !== key(old)) ?? [];
  const extraInfo = Object.entries(metadata).filter(([name]) => !METADATA_FIELDS.includes(name));
  await request('POST', '/workflows', {
    body: {
      ...Object.fromEntries(extraInfo),
      is_active,
      workflow: { ...workflow, time_triggers: [...kept, ...added] },
    },
  });
}

export function NextStarts({ version: { workflow } }: { version: Version }) {
  const { id, time_triggers: triggers = [] } = workflow;
  const signals = [
    ...new Set(workflow.signal_triggers?.flatMap(({ definitions }) => Object.keys(definitions))),
  ];
  return (
    <Panel className="starts" title="Next starts" aside={timeZone.get() || everyMorning().timezone}>
      {triggers.length > 0 && <Times id={id} />}
      <div className="form">
        {triggers.length + signals.length === 0 && (
          <p className="dim">This workflow has no schedule or signal trigger.</p>
        )}
        {signals.map((name) => (
          <p key={name} className="soft cut">
            On signal{' '}
            <a className="mono" href={signalHref(name)}>
              {name}
            </a>
          </p>
        ))}
        {triggers.map((trigger, i) => (
          <div key={i} className="row">
            <span className="grow soft" title={trigger.cron}>
              {describeTrigger(trigger)}, {trigger.timezone ?? 'UTC'}
            </span>
            <ActionButton
              className="small quiet"
              label="Remove…"
              requires={['edit', `workflow:${id}`]}
              confirm={{
                title: 'Remove this schedule?',
                text: `${id} gets a new version without "${describeTrigger(trigger)}".`,
                verb: 'Remove',
              }}
              run={() => replaceTrigger(id, trigger).then(() => 'The schedule is removed')}
            />
          </div>
        ))}
        <NewSchedule id={id} />
      </div>
    </Panel>
  );
}

function Times({ id }: { id: string }) {
  const starts = useApi<{ elements: { time: number; trigger: TimeTrigger }[] }>('/starts', {
    query: { workflow: id, until: '366d', first: 6 },
    live: id,
  });
  const obstacles = useApi<{ reasons: Reason[] }>(path`/workflows/${id}/why`).data?.reasons.filter(
    (reason) => reason.subject === 'time trigger' && reason.waits_for !== 'time',
  );
  return (
    <Loaded query={starts}>
      {({ elements }) => (
        <ul>
          {elements.map(({ time, trigger }, i) => (
            <li key={i} className="start">
              <span>{day(time)}</span>
              <b>
                <Time at={time} format={clock} />
              </b>
              <span className="dim cut" title={describeTrigger(trigger)}>
                {relative(time)}
              </span>
            </li>
          ))}
          {obstacles?.map(({ message }) => (
            <li key={message} className="mistake">
              {message}
            </li>
          ))}
        </ul>
      )}
    </Loaded>
  );
}

function NewSchedule({ id }: { id: string }) {
  const [schedule, setSchedule] = useState<Schedule>();
  const save = async (trigger: TimeTrigger) => {
    await replaceTrigger(id, trigger, trigger);
    setSchedule(undefined);
    return `${id} is scheduled: ${describeTrigger(trigger)}`;
  };
  return (
    <>
      <Button
        requires={['edit', `workflow:${id}`]}
        aria-expanded={!!schedule}
        onClick={() => setSchedule(schedule ? undefined : everyMorning())}
      >
        {schedule ? 'Cancel' : 'Add a schedule'}
      </Button>
      {schedule && (
        <>
          <ScheduleFields value={schedule} onChange={setSchedule} />
          <ActionButton
            className="primary"
            label="Save schedule"
            disabled={!schedule.time}
            run={() => save(triggerOf(schedule))}
          />
        </>
      )}
    </>
  );
}
