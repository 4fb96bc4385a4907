import { count, duration, percent } from '../../lib/format';
import { sharesOf } from '../../lib/status';
import { setQuery, useUrlQuery } from '../../lib/url';
import { ProgressBar } from '../../ui/status';
import { Time } from '../../ui/Time';
import { FILTERS } from './cells';
import type { Loop } from './loop';
import type { Pace } from './useLoop';

function rateText(perSecond: number) {
  if (perSecond >= 3) return `${count(perSecond)} / s`;
  return perSecond * 60 >= 3
    ? `${count(perSecond * 60)} / min`
    : `${(perSecond * 3600).toFixed(1)} / h`;
}

export function Progress({ loop, pace }: { loop: Loop; pace: Pace }) {
  const { status } = useUrlQuery();
  const shares = sharesOf(loop.counts);
  const offered = FILTERS.filter(
    ({ kind, filter }) => shares[kind] || filter === status || kind === 'ok',
  );
  return (
    <section className="panel prog" aria-label="Progress">
      <div>
        <ProgressBar
          className="thick"
          shares={shares}
          label={`${percent(shares.ok ?? 0, loop.total)} succeeded`}
        />
        <div className="legend" role="group" aria-label="Filter by status">
          {offered.map(({ filter, kind, word }) => (
            <button
              key={filter}
              aria-pressed={filter === status}
              onClick={() =>
                setQuery({ status: filter === status ? '' : filter, cause: '', sort: '' })
              }
            >
              <i className={`g ${kind}`} />
              {word} <b>{count(shares[kind] ?? 0)}</b>
            </button>
          ))}
        </div>
      </div>
      <div>
        {loop.end_time ? (
          <dl className="facts">
            <div>
              <dt>Duration</dt>
              <dd>{duration(loop.end_time - (loop.start_time ?? loop.end_time))}</dd>
            </div>
            <div>
              <dt>Finished</dt>
              <dd>
                <Time at={loop.end_time} />
              </dd>
            </div>
          </dl>
        ) : (
          <Forecast {...pace} />
        )}
      </div>
    </section>
  );
}

function Forecast({ rates, endTime }: Pace) {
  const rate = rates.at(-1);
  const highest = Math.max(...rates);
  const line = rates
    .map((each, i) => `${(86 * i) / (rates.length - 1)},${33 - (28 * each) / highest}`)
    .join(' ');
  return (
    <>
      <dl className="facts">
        <div>
          <dt>Rate</dt>
          <dd>{rate ? rateText(rate) : 'not known yet'}</dd>
        </div>
        {endTime && (
          <div>
            <dt>Estimated end</dt>
            <dd>
              <Time at={endTime} />, in{' '}
              {duration(Math.max(1000, endTime - Date.now()))
                .split(' ', 2)
                .join(' ')}
            </dd>
          </div>
        )}
      </dl>
      {rates.length > 1 && highest > 0 && (
        <svg width="86" height="34" role="img" aria-label="The rate while this page was open">
          <polygon points={`0,34 ${line} 86,34`} fill="var(--run-soft)" />
          <polyline points={line} fill="none" stroke="var(--run)" strokeWidth="1.5" />
        </svg>
      )}
    </>
  );
}
