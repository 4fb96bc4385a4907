import { ENVIRONMENT } from '../../lib/scope';
import { TextField } from '../../ui/Field';
import { Panel } from '../../ui/Panel';
import { ScheduleFields } from '../../ui/ScheduleFields';
import type { JobDraft } from './jobForm';
import type { WorkflowValues } from './workflowValues';

interface Props {
  values: WorkflowValues;
  isNew: boolean;
  job: JobDraft;
  change: (changes: Partial<WorkflowValues>) => void;
}

/** When the workflow runs, and who gets a mail. */
export function DeliveryPanels({ values, isNew, job: { hasRows, hasFiles }, change }: Props) {
  const { timing, result } = values;
  function mailField(key: 'result' | 'alert', label: string, help: string) {
    const mail = values[key];
    if (!mail) return <p className="soft">{label}: set in the YAML.</p>;
    return (
      <TextField
        label={label}
        help={mail.custom ? 'The message is set in the YAML.' : help}
        placeholder="Addresses, separated by commas"
        value={mail.to}
        onChange={(to) => change({ [key]: { ...mail, to } })}
      />
    );
  }
  return (
    <>
      <Panel title="When">
        {timing ? (
          <div className="form">
            <div className="row wrap when" role="radiogroup" aria-label="Start">
              {[false, true].map((isScheduled) => (
                <label key={String(isScheduled)}>
                  <input
                    type="radio"
                    name="when"
                    checked={timing.isScheduled === isScheduled}
                    onChange={() => change({ timing: { ...timing, isScheduled } })}
                  />
                  {isScheduled ? 'On a schedule' : isNew ? 'Once, now' : 'Only manually'}
                </label>
              ))}
            </div>
            {timing.isScheduled && (
              <ScheduleFields
                value={timing.schedule}
                onChange={(schedule) => change({ timing: { ...timing, schedule } })}
              />
            )}
          </div>
        ) : (
          <p className="pad soft">The triggers are set in the YAML.</p>
        )}
      </Panel>
      <Panel title="Email" hint={ENVIRONMENT ? `Not sent in ${ENVIRONMENT}` : 'Optional'}>
        <div className="form">
          {mailField(
            'result',
            'Send the result to',
            hasRows
              ? `Up to ${values.textRows} rows, and a link to the run and its files.`
              : 'A link to the results of each successful run.',
          )}
          {hasFiles && result?.to && (
            <label className="row">
              <input
                type="checkbox"
                checked={!!result.attaches}
                onChange={({ target }) =>
                  change({ result: { ...result, attaches: target.checked } })
                }
              />
              Attach the result, up to 7 MiB
            </label>
          )}
          {mailField('alert', 'Send a failure alert to', 'The error, after the last retry.')}
        </div>
      </Panel>
    </>
  );
}
