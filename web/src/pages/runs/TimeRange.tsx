import { useEffect, useRef } from 'react';
import { timeZone } from '../../lib/settings';
import { setQuery, useUrlQuery } from '../../lib/url';

const PERIODS = new Map([
  ['', 'Any time'],
  ['1h', 'Last hour'],
  ['12h', 'Last 12 hours'],
  ['24h', 'Last 24 hours'],
  ['7d', 'Last 7 days'],
  ['custom', 'Custom range'],
]);

const isoMinute = (time: number) => new Date(time).toISOString().slice(0, 16);

/** NaN for a duration. As in the API, a time without an offset is in UTC. */
const parseInstant = (text = '') =>
  /^\d{4}-/.test(text) ? Date.parse(text.replace(/T[\d:.]+$/, '$&Z')) : NaN;

/** The URL has UTC, so that a link means the same in every time zone. */
function Bound({ name, label }: { name: string; label: string }) {
  const input = useRef<HTMLInputElement>(null);
  const time = parseInstant(useUrlQuery()[name]);
  const isUtc = !!timeZone.get();
  useEffect(() => {
    if (!input.current || input.current === document.activeElement) return;
    const offset = isUtc ? 0 : new Date(time).getTimezoneOffset() * 60_000;
    input.current.value = Number.isNaN(time) ? '' : isoMinute(time - offset);
  }, [time, isUtc]);
  const change = (text: string) => {
    const chosen = text && `${isoMinute(Date.parse(text + (isUtc ? 'Z' : '')))}Z`;
    setQuery({ [name]: chosen, range: 'custom', after: '' }, { replace: true });
  };
  return (
    <label>
      {label}
      <input
        ref={input}
        className="field"
        type="datetime-local"
        min="1970-01-02T00:00"
        max="9999-12-30T00:00"
        onChange={({ target }) => target.validity.valid && change(target.value)}
      />
    </label>
  );
}

/** When the runs finished. */
export function TimeRange() {
  const { since = '', until, range } = useUrlQuery();
  const period = range || until || parseInstant(since) ? 'custom' : since;
  const select = (value: string) =>
    setQuery({
      since: '',
      until: '',
      range: '',
      after: '',
      [value === 'custom' ? 'range' : 'since']: value,
    });
  return (
    <>
      <select
        className="field"
        aria-label="Finished"
        value={period}
        onChange={(event) => select(event.target.value)}
      >
        {[...new Set([...PERIODS.keys(), period])].map((value) => (
          <option key={value} value={value}>
            {PERIODS.get(value) ?? `Last ${value}`}
          </option>
        ))}
      </select>
      {period === 'custom' && (
        <>
          <Bound name="since" label="From" />
          <Bound name="until" label="Until" />
        </>
      )}
    </>
  );
}
