import type { UseQueryResult } from '@tanstack/react-query';
import type { PlannedStarts } from '../../api/types';
import { workflowHref } from '../../lib/links';
import { describeTrigger, rhythmOf } from '../../lib/schedule';
import { Panel } from '../../ui/Panel';
import { Empty, Loaded } from '../../ui/states';
import { Time } from '../../ui/Time';

export function StartsPanel({
  query,
  aside,
}: {
  query: UseQueryResult<PlannedStarts>;
  aside?: string;
}) {
  return (
    <Panel title="Upcoming runs" className="grow" aside={aside}>
      <Loaded query={query}>
        {({ elements }) =>
          elements.length ? (
            <div className="next">
              {elements.map(({ time, workflow_id, renamed_to, trigger, paused }, i) => (
                <a
                  key={i}
                  href={workflowHref(workflow_id)}
                  title={`${workflow_id}: ${describeTrigger(trigger)} (${trigger.timezone ?? 'UTC'})`}
                >
                  <span className="soft">
                    <Time at={time} />
                  </span>
                  <span className="cut strong">{renamed_to ?? workflow_id}</span>
                  <span className="note cut num">{paused ? 'Paused' : rhythmOf(trigger)}</span>
                </a>
              ))}
            </div>
          ) : (
            <Empty title="No runs scheduled in the next 7 days">
              Workflows with a <code>schedule</code> appear here.
            </Empty>
          )
        }
      </Loaded>
    </Panel>
  );
}
