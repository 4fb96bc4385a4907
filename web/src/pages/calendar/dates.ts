// Dates are strings such as 2026-01-31, and months such as 2026-01. Neither has a time zone.

const DAY_MS = 86_400_000;

export interface DateRange {
  from: string;
  to: string;
}

export const addDays = (date: string, days: number) =>
  new Date(Date.parse(date) + days * DAY_MS).toISOString().slice(0, 10);

export function addMonths(month: string, months: number) {
  const date = new Date(`${month}-01`);
  date.setUTCMonth(date.getUTCMonth() + months);
  return date.toISOString().slice(0, 7);
}

/** 1 for Monday to 7 for Sunday. */
export const weekday = (date: string) => new Date(date).getUTCDay() || 7;

export const rangeBetween = (a: string, b: string): DateRange =>
  a < b ? { from: a, to: b } : { from: b, to: a };

export const monthName = (month: string) =>
  new Date(`${month}-01`).toLocaleDateString('en-GB', {
    month: 'long',
    year: 'numeric',
    timeZone: 'UTC',
  });

/** The date in the browser's time zone. */
export const today = () =>
  new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
