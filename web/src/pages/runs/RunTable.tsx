import { duration } from '../../lib/format';
import { placeHref } from '../../lib/links';
import { plain } from '../../lib/plain';
import { Status } from '../../ui/status';
import { Time } from '../../ui/Time';
import type { ListedRun } from '../home/types';
import { BULK_ACTIONS, runName } from './bulk';

export const runKey = (run: ListedRun) => `${runName(run)}.${run.workflow_run_id}`;

export const isSelectable = (run: ListedRun) =>
  Object.values(BULK_ACTIONS).some(({ appliesTo }) => appliesTo(run));

interface Props {
  runs: ListedRun[];
  selected: Set<string>;
  onToggle: (key: string) => void;
}

export function RunTable({ runs, selected, onToggle }: Props) {
  return (
    <table className="records">
      <thead>
        <tr>
          <th>Run</th>
          <th>Status</th>
          <th>Started</th>
          <th>Duration</th>
          <th>Details</th>
        </tr>
      </thead>
      <tbody>
        {runs.map((run) => {
          const key = runKey(run);
          const { start_time: start, end_time: end } = run;
          const href = placeHref({
            workflow: run.workflow_id,
            instance: run.workflow_instance_id,
            run: run.restarted ? run.workflow_run_id : undefined,
            path: [],
          });
          return (
            <tr key={key}>
              <td className="name">
                <input
                  type="checkbox"
                  aria-label={`Select ${key}`}
                  disabled={!isSelectable(run)}
                  checked={isSelectable(run) && selected.has(key)}
                  onChange={() => onToggle(key)}
                />
                <a className="strong" href={href} data-row>
                  {run.restarted || run.workflow_run_id > 1 ? key : runName(run)}
                </a>
              </td>
              <td className="short">
                <Status status={run.status} />
                {run.restarted && <span className="dim">, restarted</span>}
              </td>
              <td className="short soft">{start && <Time at={start} />}</td>
              <td className="short soft">{start && end && duration(end - start)}</td>
              <td className="soft">
                {run.step_id && <code>{run.step_id} </code>}
                {run.summary ?? (run.message && plain(run.message))}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
