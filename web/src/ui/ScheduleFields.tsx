import { useId } from 'react';
import { describeTrigger, entryOf, RHYTHMS, type Schedule } from '../lib/schedule';

export function ScheduleFields({
  value,
  onChange,
}: {
  value: Schedule;
  onChange: (value: Schedule) => void;
}) {
  const id = useId();
  const label = (name: keyof Schedule, text: string) => (
    <label className="l" htmlFor={id + name}>
      {text}
    </label>
  );
  const field = (name: keyof Schedule) => ({
    id: id + name,
    className: 'field',
    required: true,
    value: value[name],
    onChange: (event: { target: { value: string } }) =>
      onChange({ ...value, [name]: event.target.value }),
  });
  return (
    <>
      <div className="two">
        <div>
          {label('rhythm', 'Repeat')}
          <select {...field('rhythm')}>
            {Object.entries(RHYTHMS).map(([rhythm, text]) => (
              <option key={rhythm} value={rhythm}>
                {text}
              </option>
            ))}
          </select>
        </div>
        {value.rhythm === 'cron' ? (
          <div>
            {label('cron', 'Expression')}
            <input {...field('cron')} placeholder="*/15 * * * *" />
          </div>
        ) : (
          value.rhythm !== 'hour' && (
            <div>
              {label('time', 'Time of day')}
              <input {...field('time')} type="time" />
            </div>
          )
        )}
      </div>
      {value.rhythm === 'cron' && <p className="note">{describeTrigger(entryOf(value))}</p>}
      <div>
        {label('timezone', 'Time zone')}
        <input {...field('timezone')} list={id} />
        <datalist id={id}>
          {Intl.supportedValuesOf('timeZone').map((zone) => (
            <option key={zone} value={zone} />
          ))}
        </datalist>
      </div>
    </>
  );
}
