import { useApi } from '../../api/queries';
import type { Partition, PartitionState, SignalDeclaration } from '../../api/types';
import { runHref } from '../../lib/links';
import type { Kind } from '../../lib/status';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { Time } from '../../ui/Time';
import { Warnings } from '../../ui/Warnings';
import { reviewRerun } from '../bulk/reviewRerun';
import { paramsText } from './lineage';

const PAGE_SIZE = 14;
const PARTS_NAMED_MAX = 3;

const STATES: Record<PartitionState, [Kind, string]> = {
  present: ['ok', 'Present'],
  running: ['run', 'Refreshing'],
  stale: ['wait', 'Stale'],
  missing: ['idle', 'Missing'],
};

function declarationText({ partitions, timezone, freshness }: SignalDeclaration) {
  const dimensions = Object.entries(partitions).map(
    ([param, values]) =>
      `${param}: ${typeof values === 'string' ? values : `${values.length} values`}`,
  );
  return [...dimensions, timezone, freshness && `freshness ${freshness}`]
    .filter(Boolean)
    .join(', ');
}

function detailsText({ parts, causes = [], partial_input }: Partition) {
  const items = parts?.items ?? [];
  const named = items
    .slice(0, PARTS_NAMED_MAX)
    .map(({ params, state }) => `${Object.values(params).join('/')} ${state}`);
  if (items.length > named.length) named.push('…');
  return [
    parts && named.length > 0 && `${parts.present} of ${parts.total} present: ${named.join(', ')}`,
    ...causes.map(
      (cause) => `${cause.signal} ${paramsText(cause)} is ${cause.upstream ? 'stale' : 'newer'}`,
    ),
    partial_input,
  ]
    .filter(Boolean)
    .join('; ');
}

function Row({ partition }: { partition: Partition }) {
  const { state, failed_run, active_run, producer, time } = partition;
  const [kind, word] = failed_run && state !== 'present' ? ['fail', 'Failed'] : STATES[state];
  const run = failed_run ?? active_run ?? producer;
  const details = detailsText(partition);
  return (
    <tr>
      <td className="mono cut">{partition.date ?? partition.value}</td>
      <td>
        <i className={`g ${kind}`} /> {word}
      </td>
      <td className="soft cut wide">{time && <Time at={time} />}</td>
      <td className="cut">
        {run && (
          <a href={runHref(run)}>
            {run.workflow_id}/{run.workflow_instance_id}
          </a>
        )}
      </td>
      <td className="soft cut wide" title={details}>
        {details}
      </td>
    </tr>
  );
}

/** `signal` has events with params. */
export function PartitionsPanel({ signal }: { signal: string }) {
  const { to } = useUrlQuery();
  const { data } = useApi('/partitions', {
    query: { signal, to, first: PAGE_SIZE },
    keep: true,
    everyMs: 30_000,
  });
  if (!data) return null;
  const { declaration, partitions } = data;
  const aside = (
    <>
      {to && (
        <a className="btn small" href={hrefWith({ to: '' })}>
          Newest partitions
        </a>
      )}
      {data.has_more && (
        <a className="btn small" href={hrefWith({ to: partitions.at(-1)?.value })}>
          Older partitions
        </a>
      )}
      <button className="btn small" onClick={() => reviewRerun(`signal:${signal}`)}>
        Rerun…
      </button>
    </>
  );
  const warnings = [
    declaration?.late && `Late: ${declaration.late.message}`,
    ...(declaration?.warnings ?? []),
    data.incomplete && 'Not everything could be checked, so stale partitions may appear as present',
  ].filter((text) => typeof text === 'string');
  return (
    <Panel
      title="Partitions"
      hint={declaration ? declarationText(declaration) : `by ${data.key}`}
      aside={aside}
    >
      <Warnings texts={warnings} />
      <table>
        <thead>
          <tr>
            <th>Partition</th>
            <th>State</th>
            <th className="wide">Updated</th>
            <th>Run</th>
            <th className="wide">Details</th>
          </tr>
        </thead>
        <tbody>
          {partitions.map((partition) => (
            <Row key={partition.value} partition={partition} />
          ))}
        </tbody>
      </table>
    </Panel>
  );
}
