import type { CalendarDay } from '../../api/types';

export interface Day extends Omit<CalendarDay, 'state'> {
  /** The server reports a stale day as done. */
  state: CalendarDay['state'] | 'stale';
}
