import { count, duration, plural } from '../../lib/format';
import type { Kind } from '../../lib/status';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import type { DataReport, DbtModel, Preview } from './types';

const NUMERIC_TYPE = /^(integer|u?int\d|float|double|decimal)/i;

function describeRows({ rows, truncated }: Preview, total = 0) {
  if (total > rows.length) return `First ${count(rows.length)} of ${plural(total, 'row')}`;
  return `${truncated ? 'First ' : ''}${plural(rows.length, 'row')}`;
}

export function PreviewTable({ preview, total }: { preview: Preview; total?: number }) {
  const align = preview.columns.map(({ type = '' }) => (NUMERIC_TYPE.test(type) ? 'num' : ''));
  return (
    <>
      <div className="scroll result-body" tabIndex={0}>
        <table className="rows">
          <thead>
            <tr>
              {preview.columns.map(({ name, type }, i) => (
                <th key={i} className={align[i]}>
                  <b>{name || `Column ${i + 1}`}</b> {type}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {preview.rows.map((row, i) => (
              <tr key={i}>
                {row.map((cell, j) => (
                  <td key={j} className={align[j]} title={cell ?? undefined}>
                    {cell ?? <i className="dim">NULL</i>}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p className="note result-foot">{describeRows(preview, total)}</p>
    </>
  );
}

const DBT_STATUSES: [Kind, string[]][] = [
  ['fail', ['error', 'fail', 'runtime error', 'partial success']],
  ['wait', ['warn']],
  ['skip', ['skipped', 'no-op']],
  ['ok', ['success', 'pass']],
];

const rankOf = ({ status }: DbtModel) =>
  DBT_STATUSES.findIndex(([, statuses]) => statuses.includes(status));

/** Failures come first. */
function DbtResults({ models, total = 0 }: { models: DbtModel[]; total?: number }) {
  const limit = useLimit(100);
  const sorted = models.toSorted((a, b) => rankOf(a) - rankOf(b));
  const totals = new Map<string, number>();
  for (const { status } of sorted) totals.set(status, (totals.get(status) ?? 0) + 1);
  return (
    <>
      <div className="scroll result-body" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th>Name</th>
              <th>Status</th>
              <th>Type</th>
              <th className="num">Duration</th>
              <th className="num">Rows</th>
              <th>Message</th>
            </tr>
          </thead>
          <tbody>
            {sorted.slice(0, limit.value).map((model, i) => {
              const kind = DBT_STATUSES[rankOf(model)]?.[0] ?? 'idle';
              return (
                <tr key={i}>
                  <td className="strong">{model.name}</td>
                  <td>
                    <span className={`st ${kind}`}>
                      <i className={`g ${kind === 'wait' ? 'hint' : kind}`} />
                      {model.status}
                    </span>
                  </td>
                  <td className="soft">{model.type}</td>
                  <td className="num">{!!model.seconds && duration(model.seconds * 1000)}</td>
                  <td className="num">
                    {model.rows_affected !== undefined && count(model.rows_affected)}
                  </td>
                  <td className="message">{model.message}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
        <ShowMore limit={limit} total={models.length} />
      </div>
      <p className="note result-foot">
        {total > models.length && `First ${count(models.length)} of ${count(total)}: `}
        {[...totals].map(([status, n]) => `${count(n)} ${status}`).join(', ')}
      </p>
    </>
  );
}

export function DataTables({ report }: { report: DataReport }) {
  const { preview, models, row_count, model_count } = report;
  if (!preview && !models) return <p className="pad soft">The step has no rows to show.</p>;
  return (
    <>
      {preview && <PreviewTable preview={preview} total={row_count} />}
      {models && <DbtResults models={models} total={model_count} />}
    </>
  );
}
