import type { CatalogCheck } from '../../api/types';
import { relative } from '../../lib/format';
import { placeHref } from '../../lib/links';
import { Time } from '../../ui/Time';
import { paramsText } from '../signals/lineage';

const KINDS = { failed: 'fail', warned: 'wait', passed: 'ok' };

export function CheckItem({ check }: { check: CatalogCheck }) {
  const { name, status, message, partition, run, step_id, time } = check;
  const href = placeHref({
    workflow: run.workflow_id,
    instance: run.workflow_instance_id,
    run: run.workflow_run_id,
    path: [step_id],
  });
  return (
    <li>
      <i className={`g ${KINDS[status]}`} role="img" aria-label={status} />
      <div className="grow">
        <a className="strong" href={href}>
          {name}
        </a>{' '}
        <span className="soft">{paramsText({ params: partition })}</span>
        <p className="note">{message}</p>
      </div>
      {time > 0 && (
        <span className="soft when">
          <Time at={time} format={relative} />
        </span>
      )}
    </li>
  );
}
