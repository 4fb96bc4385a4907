import type { BusinessCalendar } from '../../api/types';
import { calendarLabel } from '../../lib/schedule';

export function BusinessDays({ calendar }: { calendar: BusinessCalendar }) {
  const days = typeof calendar === 'string' ? {} : calendar;
  const rows = {
    Weekdays: days.weekdays?.join(', '),
    'Holidays, latest first': days.holidays?.toReversed().join(', '),
    'Extra days': days.extra_days?.join(', '),
    'Complete from': days.from,
    'Complete until': days.until,
  };
  return (
    <details className="soft">
      <summary>Business days: {calendarLabel(calendar)}</summary>
      {Object.entries(rows).map(
        ([label, text]) =>
          text && (
            <p key={label} className="note">
              {label}: {text}
            </p>
          ),
      )}
    </details>
  );
}
