import cronstrue from 'cronstrue';
import type { TimeTrigger } from '../api/types';

/** A time trigger in words, or as it is written if there are none for it. */
export function describeTrigger({ cron, expression, interval }: TimeTrigger) {
  if (interval) return `Every ${interval}`;
  const text = cron ?? expression ?? '';
  try {
    // Expressions with seconds are those of Quartz, where Sunday is day 1.
    const dayOfWeekStartIndexZero = text.trim().split(/\s+/).length < 6;
    return cronstrue.toString(text, { use24HourTimeFormat: true, dayOfWeekStartIndexZero });
  } catch {
    return text;
  }
}
