import { useQueries } from '@tanstack/react-query';
import { apiQuery, useApi } from '../../api/queries';
import { workflowPath } from '../../api/routes';
import type { CatalogEntry, Lineage } from '../../api/types';
import { sentence } from '../../lib/format';
import { runsHref, workflowHref } from '../../lib/links';
import { Panel } from '../../ui/Panel';
import { ErrorNote } from '../../ui/states';
import { CauseRow } from '../home/CauseRow';

/** Each costs a request. */
const WORKFLOWS_CHECKED = 8;
const CAUSES_SHOWN = 3;

/** The producers, and then the workflows upstream, the nearest first. */
function suspectsOf({ producers, late }: CatalogEntry, lineage?: Lineage) {
  const upstream = (lineage?.nodes ?? [])
    .filter(
      ({ kind, depth, restricted }) => late && kind === 'workflow' && depth < 0 && !restricted,
    )
    .sort((a, b) => b.depth - a.depth);
  return [
    ...new Set([...producers.map((each) => each.workflow_id), ...upstream.map(({ name }) => name)]),
  ];
}

function Waiting({ workflow }: { workflow: string }) {
  const reasons = useApi(`${workflowPath(workflow)}/why`).data?.reasons ?? [];
  return (
    <div className="pad">
      <a className="link" href={workflowHref(workflow)}>
        {workflow}
      </a>{' '}
      has no open failure.
      {reasons.slice(0, CAUSES_SHOWN).map(({ message }, i) => (
        <p key={i} className="soft">
          {sentence(message)}
        </p>
      ))}
    </div>
  );
}

/** Why an entry is late or failed: the open failures that lead to it, or what its producers wait for. */
export function Diagnosis({ entry, lineage }: { entry: CatalogEntry; lineage?: Lineage }) {
  const all = suspectsOf(entry, lineage);
  const suspects = all.slice(0, WORKFLOWS_CHECKED);
  const queries = useQueries({
    queries: suspects.map((workflow) =>
      apiQuery('/failures', {
        query: { workflow, since: '31d', first: CAUSES_SHOWN },
        live: workflow,
      }),
    ),
  });
  const hasFailures = queries.some(({ data }) => data?.count);
  const error = queries.find((query) => query.error)?.error;
  if (!suspects.length || queries.some(({ isPending }) => isPending && !hasFailures)) return null;
  if (!hasFailures && !entry.late) return null;
  return (
    <Panel
      title={hasFailures ? 'Failed runs' : 'Why it is late'}
      className="attention"
      hint={
        hasFailures &&
        (all.length > entry.producers.length ? 'of its producers and upstream' : 'of its producers')
      }
      aside={all.length > suspects.length && `the nearest ${suspects.length} workflows`}
    >
      {error && <ErrorNote error={error} />}
      {suspects.map((workflow, i) => {
        const failures = queries[i]?.data;
        if (!failures?.count)
          return (
            failures &&
            !hasFailures &&
            i < entry.producers.length && <Waiting key={workflow} workflow={workflow} />
          );
        return (
          <ul key={workflow}>
            {failures.causes.map((cause) => (
              <CauseRow key={cause.id} cause={cause} failures={[]} gone={false} />
            ))}
            {failures.incomplete && (
              <li className="pad">
                <a className="link" href={runsHref({ workflow, status: 'failed,timed_out' })}>
                  All failed runs of {workflow}
                </a>
              </li>
            )}
          </ul>
        );
      })}
    </Panel>
  );
}
