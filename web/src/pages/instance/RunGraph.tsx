import { memo } from 'react';
import type { Progress, StepProgress, Workflow } from '../../api/types';
import { count, duration, percent, plural } from '../../lib/format';
import { shownStepStatus, statusOf } from '../../lib/status';
import { edgesOf } from '../../lib/steps';
import { Graph, type GraphNode } from '../../ui/Graph';
import { Glyph, Ring } from '../../ui/status';
import { endedOf, hasFailures, loopShares } from './estimate';

function nodeOf(step: StepProgress): GraphNode {
  const { step_id: id, start_time, end_time, foreach } = step;
  const status = shownStepStatus(step);
  const { kind, word } = statusOf(status, 'step');
  const state =
    kind === 'ok' && start_time && end_time
      ? duration(end_time - start_time)
      : word.replace('Waiting ', '');
  // A foreach has its size before it begins, so that the layout holds for the whole run.
  const node = {
    id,
    className: hasFailures(step) ? 'n-fail' : `n-${kind}`,
    ...(step.type === 'foreach' && { width: 240, height: 84 }),
  };
  if (!foreach) return { ...node, icon: <Glyph status={status} of="step" />, detail: state };
  const shares = loopShares(foreach);
  return {
    ...node,
    icon: <Ring shares={shares} label={percent(endedOf(shares), foreach.total).replace(' ', '')} />,
    detail: (
      <>
        {plural(foreach.total, 'iteration')}
        <br />
        {shares.fail ? <span className="st fail">{count(shares.fail)} failed</span> : state}
      </>
    ),
  };
}

/** `base` is the address of the run. The graph is not drawn again when only the clock ticks. */
export const RunGraph = memo(function RunGraph({
  run,
  base,
  workflow,
}: {
  run: Progress;
  base: string;
  workflow: Workflow;
}) {
  const done = new Set(
    run.steps.filter((step) => step.status === 'SUCCEEDED').map((step) => step.step_id),
  );
  return (
    <Graph
      label="Graph"
      nodes={run.steps.map((step) => ({
        ...nodeOf(step),
        href: `${base}/${encodeURIComponent(step.step_id)}`,
      }))}
      edges={edgesOf(workflow.steps).map((edge) => ({
        ...edge,
        className: done.has(edge.from) ? 'done' : undefined,
      }))}
    />
  );
});
