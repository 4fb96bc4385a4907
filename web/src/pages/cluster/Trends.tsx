import { useApi } from '../../api/queries';
import type { MetricHistory, MetricPoint } from '../../api/types';
import { count, duration } from '../../lib/format';

const TRENDS = [
  {
    title: 'Scheduling delay',
    name: 'start_delay',
    member: 'p99_ms',
    note: 'p99',
    format: duration,
  },
  { title: 'Steps finished', name: 'steps', member: 'count', note: 'in all', format: count },
  {
    title: 'Steps waiting for a slot',
    name: 'waiting_steps',
    member: 'max',
    note: 'at most',
    format: count,
  },
] as const;

export function Trends({ node }: { node?: number }) {
  return (
    <div className="tiles">
      {TRENDS.map((trend) => (
        <Trend key={trend.name} {...trend} node={node} />
      ))}
    </div>
  );
}

function Trend({
  title,
  name,
  member,
  note,
  format,
  node,
}: (typeof TRENDS)[number] & { node?: number }) {
  const { data, error } = useApi('/metrics/history', {
    query: { name, from: '1h', step: '1m', node },
    live: false,
    everyMs: 30_000,
  });
  return (
    <section className="panel" aria-label={title}>
      <div>
        <h2>{title}</h2>
        <b>{data?.points.length ? format(data.total?.[member] ?? 0) : '–'}</b>
        <small>{error?.message ?? `${note}, last hour${node ? `, on n${node}` : ''}`}</small>
      </div>
      {data && <Bars history={data} member={member} />}
    </section>
  );
}

function Bars({
  history: { from, until, step_ms, points },
  member,
}: {
  history: MetricHistory;
  member: keyof MetricPoint;
}) {
  const top = Math.max(1, ...points.map((x) => x[member] ?? 0));
  return (
    <svg
      viewBox={`0 0 ${(until - from) / step_ms + 1} 1`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {points.map((x) => (
        <rect
          key={x.time}
          x={(x.time - from) / step_ms}
          y={1 - (x[member] ?? 0) / top}
          width="0.8"
          height="1"
        />
      ))}
    </svg>
  );
}
