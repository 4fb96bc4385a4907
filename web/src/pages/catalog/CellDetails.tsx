import { useApi } from '../../api/queries';
import type { Partition } from '../../api/types';
import { useDebounced } from '../../lib/hooks';
import { runHref, signalHref } from '../../lib/links';
import { Time } from '../../ui/Time';
import { paramsText } from '../signals/lineage';
import { CheckItem } from './CheckItem';
import { rowLabel, STATES, type Cell, type Grid } from './grid';
import { Withdraw } from './Withdraw';

const PARTS_NAMED_MAX = 3;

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

function Inputs({ inputs = [] }: Pick<Partition, 'inputs'>) {
  if (!inputs.length) return null;
  return (
    <p className="details soft">
      Made from
      {inputs.map((input, i) => (
        <a key={i} className="link" href={signalHref(input.signal, { event: input.seq_id })}>
          {`${input.signal} ${paramsText(input)}`.trim()}
          {input.seq_id && `, version ${input.seq_id}`}
        </a>
      ))}
    </p>
  );
}

export function CellDetails({ signal, grid, cell }: { signal: string; grid: Grid; cell: Cell }) {
  const { value, row } = cell;
  const column = grid.columns.find((each) => each.value === value);
  const { kind = 'idle', word } = STATES[column?.states[row] ?? ''] ?? {};
  const params = Object.entries(grid.rows[row] ?? {})
    .map((param) => param.join('='))
    .join();
  const key = `${value} ${params} ${word}`;
  const { data } = useApi(useDebounced(key) === key && '/partitions', {
    query: { signal, from: value, to: value, params },
  });
  const partition = data?.partitions.find((each) => each.value === value);
  const run = partition?.active_run ?? partition?.failed_run ?? partition?.producer;
  return (
    <div className="partition">
      <div className="details">
        <b>
          {column?.date ?? partition?.date ?? value} {rowLabel(grid, row)}
        </b>
        <span className={`st ${kind}`}>
          <i className={`g ${kind}`} />
          {[word, partition?.withdrawn && 'withdrawn'].filter(Boolean).join(', ')}
        </span>
        {run && (
          <a className="link" href={runHref(run)}>
            {run.workflow_id}/{run.workflow_instance_id}
          </a>
        )}
        {partition?.seq_id && (
          <a className="link" href={signalHref(signal, { event: partition.seq_id })}>
            version {partition.seq_id}
          </a>
        )}
        {partition?.time && (
          <span className="soft">
            updated <Time at={partition.time} />
          </span>
        )}
        {partition && <span className="soft">{detailsText(partition)}</span>}
        {data && !!(partition?.seq_id ?? partition?.checks?.length) && (
          <Withdraw signal={signal} params={{ [data.key]: value, ...grid.rows[row] }} />
        )}
      </div>
      <Inputs inputs={partition?.inputs} />
      {partition?.checks && (
        <ul aria-label="Results for this partition">
          {partition.checks.map((check, i) => (
            <CheckItem key={i} check={check} />
          ))}
        </ul>
      )}
    </div>
  );
}
