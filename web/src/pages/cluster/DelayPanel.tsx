import './delay.css';
import { useApi } from '../../api/queries';
import type { MetricHistory } from '../../api/types';
import { clock, count, duration, plural } from '../../lib/format';
import { useSize } from '../../lib/hooks';
import { Panel } from '../../ui/Panel';
import { Empty, Loaded } from '../../ui/states';

const LEFT = 34;
const BOTTOM = 114;
const PROMISE_MS = 60_000;

/** A logarithmic scale from 10 ms to 100 s. */
const y = (ms: number) => BOTTOM - 27 * Math.min(4, Math.log10(Math.max(10, ms)) - 1);

function DelayChart({ history: { from, until, step_ms, points } }: { history: MetricHistory }) {
  const [ref, { width }] = useSize();
  const x = (time: number) => LEFT + ((time - from) / (until - from)) * (width - LEFT - 2);
  const line = points.map(({ time, p99_ms = 0 }) => `${x(time)},${y(p99_ms)}`).join(' ');
  const ticks = Array.from(
    { length: (until - from) / step_ms - 4 },
    (_, i) => from + i * step_ms,
  ).filter((time) => /^(00|06|12|18):00$/.test(clock(time)));
  return (
    <svg
      ref={ref}
      className="delay"
      role="img"
      aria-label="Scheduling delay over 24 hours. The target is one minute."
    >
      <polygon
        points={`${x(points[0]?.time ?? from)},${BOTTOM} ${line} ${x(points.at(-1)?.time ?? from)},${BOTTOM}`}
      />
      {[10, 100, 1000, 10_000, PROMISE_MS].map((ms) => (
        <g key={ms} className={ms === PROMISE_MS ? 'promise' : undefined}>
          {ms > 10 && <text y={y(ms) + 4}>{ms / 1000} s</text>}
          <line x1={LEFT} x2={width} y1={y(ms)} y2={y(ms)} />
        </g>
      ))}
      <text x={width} y={y(PROMISE_MS) + 13} textAnchor="end">
        target
      </text>
      <polyline points={line} />
      {points.length < 30 &&
        points.map(({ time, p99_ms = 0 }) => (
          <circle key={time} cx={x(time)} cy={y(p99_ms)} r="2" />
        ))}
      {ticks.map((time) => (
        <text key={time} x={x(time)} y={BOTTOM + 16} textAnchor="middle">
          {clock(time)}
        </text>
      ))}
    </svg>
  );
}

export function DelayPanel() {
  const query = useApi('/metrics/history', {
    query: { name: 'start_delay', from: '24h', step: '15m' },
    live: false,
    everyMs: 15_000,
  });
  return (
    <Panel title="Delay of starts over 24 hours" className="delay-panel">
      <Loaded query={query}>
        {(history) => {
          const { total, points } = history;
          if (!total)
            return (
              <Empty title="No runs started in the last 24 hours">
                Scheduling delay is the time from a run's scheduled time to its start.
              </Empty>
            );
          const worst = points.find(({ max_ms }) => max_ms === total.max_ms) ?? total;
          return (
            <div className="pad">
              <p className="soft">
                <span className="big">{duration(total.p99_ms ?? 0)}</span> at p99
              </p>
              <DelayChart history={history} />
              <p className="soft">
                {plural(total.count ?? 0, 'start')},{' '}
                {total.late ? `${count(total.late)} later than` : 'all within'} the one-minute
                target. Maximum: {duration(total.max_ms ?? 0)} at about {clock(worst.time)}.
              </p>
            </div>
          );
        }}
      </Loaded>
    </Panel>
  );
}
