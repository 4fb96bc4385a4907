import './durations.css';
import { useApi } from '../../api/queries';
import { workflowPath } from '../../api/routes';
import type { Grid } from '../../api/types';
import { duration, plural } from '../../lib/format';
import { runHref } from '../../lib/links';
import { useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { SearchField } from '../../ui/SearchField';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { Empty, Loaded } from '../../ui/states';

const RUNS = 60;

/** The durations of each step, oldest first, without failures and partial restarts. */
function trendsOf({ steps, runs }: Grid) {
  return steps
    .flatMap(({ step_id, median_ms }, i) => {
      const points = runs.toReversed().flatMap(({ workflow_instance_id, cells }) => {
        const { status, partial, duration_ms: ms } = cells[i] ?? {};
        return status === 'SUCCEEDED' && !partial && ms !== undefined
          ? { workflow_instance_id, ms }
          : [];
      });
      const latest = points.at(-1)?.ms;
      return latest === undefined ? [] : { step_id, points, latest, median: median_ms ?? latest };
    })
    .sort((a, b) => b.median - a.median);
}

type Trend = ReturnType<typeof trendsOf>[number];

function TrendRow({ id, trend }: { id: string; trend: Trend }) {
  const { step_id, points, latest, median } = trend;
  const longest = Math.max(1, ...points.map(({ ms }) => ms));
  const change = median ? Math.round((100 * (latest - median)) / median) : 0;
  const isSlow = change >= 50 && latest - median >= 1000;
  return (
    <tr>
      <td className="cut" title={step_id}>
        <a
          href={runHref(
            { workflow_id: id, workflow_instance_id: points.at(-1)?.workflow_instance_id ?? 0 },
            step_id,
          )}
          data-row
        >
          {step_id}
        </a>
      </td>
      <td>
        <div
          className="trend"
          role="img"
          aria-label={`${plural(points.length, 'run')}, the longest ${duration(longest)}`}
        >
          {points.map(({ workflow_instance_id, ms }) => (
            <span key={workflow_instance_id} title={`Run ${workflow_instance_id}: ${duration(ms)}`}>
              <i style={{ height: `${(100 * ms) / longest}%` }} />
            </span>
          ))}
        </div>
      </td>
      <td className="num">{duration(median)}</td>
      <td className="num">{duration(latest)}</td>
      <td className={`num wide ${isSlow ? 'mistake' : 'soft'}`}>
        {change > 0 && '+'}
        {change} %
      </td>
    </tr>
  );
}

export function Durations({ id }: { id: string }) {
  const { q = '' } = useUrlQuery();
  const limit = useLimit(30);
  const grid = useApi(`${workflowPath(id)}/grid`, { query: { runs: RUNS } });
  return (
    <Panel
      title="Step durations"
      className="durations"
      hint={`last ${RUNS} runs, slowest step first`}
      aside={<SearchField name="q" label="Find steps" />}
    >
      <Loaded query={grid}>
        {(data) => {
          const trends = trendsOf(data).filter(({ step_id }) =>
            step_id.toLowerCase().includes(q.toLowerCase()),
          );
          if (!trends.length)
            return <Empty title={q ? 'No step matches' : 'No step has succeeded yet'} />;
          return (
            <>
              <table>
                <thead>
                  <tr>
                    <th>Step</th>
                    <th>Trend</th>
                    <th className="num">Median</th>
                    <th className="num">Latest</th>
                    <th className="num wide">Change</th>
                  </tr>
                </thead>
                <tbody>
                  {trends.slice(0, limit.value).map((trend) => (
                    <TrendRow key={trend.step_id} id={id} trend={trend} />
                  ))}
                </tbody>
              </table>
              <ShowMore limit={limit} total={trends.length} />
            </>
          );
        }}
      </Loaded>
    </Panel>
  );
}
