import type { RunSummary } from '../../api/types';
import { duration } from '../../lib/format';
import { placeHref } from '../../lib/links';
import { shownStatus } from '../../lib/status';
import { Status } from '../../ui/status';
import { Time } from '../../ui/Time';
import { isSelectable, runName } from './selection';
import { NoteButton, NoteText } from './RunNote';

export const runKey = (run: RunSummary) => `${runName(run)}.${run.workflow_run_id}`;

interface Props {
  runs: RunSummary[];
  selected: Map<string, RunSummary>;
  disabled: boolean;
  onSelect: (runs: RunSummary[], selected: boolean) => void;
}

export function RunTable({ runs, selected, disabled, onSelect }: Props) {
  return (
    <table className="records">
      <thead>
        <tr>
          <th>Run</th>
          <th>Run date</th>
          <th>Status</th>
          <th>Trigger</th>
          <th>Started</th>
          <th>Duration</th>
          <th>Details</th>
          <th>
            <span className="sr">Note</span>
          </th>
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
                  disabled={disabled || !isSelectable(run)}
                  checked={isSelectable(run) && selected.has(key)}
                  onChange={(event) => onSelect([run], event.target.checked)}
                />
                <a className="strong" href={href} data-row>
                  {run.restarted || run.workflow_run_id > 1 ? key : runName(run)}
                </a>
              </td>
              <td className="short">{run.run_date}</td>
              <td className="short">
                <Status status={shownStatus(run)} />
                {run.restarted && <span className="dim">, restarted</span>}
                {run.acknowledged && (
                  <span className="dim" title={`By ${run.acknowledged.by}`}>
                    , acknowledged
                  </span>
                )}
              </td>
              <td className="short soft trigger">{run.trigger}</td>
              <td className="short soft">{start && <Time at={start} />}</td>
              <td className="short soft">{start && end && duration(end - start)}</td>
              <td className="soft">
                {run.step_id && <code>{run.step_id} </code>}
                {run.summary ?? run.message}
                <NoteText run={run} />
              </td>
              <td className="note-action">
                <NoteButton run={run} />
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
