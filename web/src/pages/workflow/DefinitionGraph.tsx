import type { Grid, WorkflowDefinition } from '../../api/types';
import { longestWay } from '../../lib/dag';
import { count, duration, plural } from '../../lib/format';
import { runHref, workflowHref } from '../../lib/links';
import { outlineOf } from '../../lib/outline';
import { isLoop, typeWord, unwrapSteps } from '../../lib/steps';
import { Graph, type GraphNode } from '../../ui/Graph';
import { Panel } from '../../ui/Panel';
import { TypeIcon } from '../../ui/TypeIcon';
import { mediansOf } from './medians';

export function DefinitionGraph({
  version: { workflow, metadata },
  grid,
}: {
  version: WorkflowDefinition;
  grid?: Grid;
}) {
  const number = metadata.workflow_version_id;
  const medians = mediansOf(grid);
  const { steps, edges } = outlineOf(unwrapSteps(workflow.steps));
  const way = longestWay(edges, medians);
  const newest = grid?.runs[0];
  const begun = new Set(grid?.steps.filter((_, i) => newest?.cells[i]).map((step) => step.step_id));
  const nodes = steps.map((step): GraphNode => {
    const { id, type, params, concurrency, tag, title } = step;
    const median = medians.get(id);
    const usual =
      median === undefined
        ? (step.job_template?.name ?? step.sub_type ?? typeWord(type))
        : duration(median);
    const href =
      newest && begun.has(id) ? runHref({ ...newest, workflow_id: workflow.id }, id) : undefined;
    const node = { id, href, tag, title, icon: <TypeIcon type={type} /> };
    if (!isLoop(type)) return { ...node, detail: usual };
    const names = Object.keys(params?.loop_params?.value ?? {}).join(' × ');
    return {
      ...node,
      className: 'stack',
      height: 66,
      detail: (
        <>
          loop{names && ` over ${names}`}
          <br />
          {[median && usual, concurrency && `${count(concurrency)} at a time`]
            .filter(Boolean)
            .join(', ')}
        </>
      ),
    };
  });
  return (
    <Panel
      className="definition"
      title={`Version ${number}`}
      hint={`${plural(nodes.length, 'step')}.${way.size ? ' Times are medians. The critical path is highlighted.' : ''}`}
      aside={
        number > 1 && (
          <a
            className="accent"
            href={workflowHref(workflow.id, { tab: 'versions', version: number })}
          >
            What changed since {number - 1}
          </a>
        )
      }
    >
      <Graph
        label="Graph of the definition"
        grouped
        nodes={nodes}
        edges={edges.map((edge) => ({
          ...edge,
          className: way.get(edge.to) === edge.from ? 'hot' : undefined,
        }))}
      />
    </Panel>
  );
}
