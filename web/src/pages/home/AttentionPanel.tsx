import type { UseQueryResult } from '@tanstack/react-query';
import { count, duration, plural, relative } from '../../lib/format';
import { queryString, runHref, signalHref, workflowHref } from '../../lib/links';
import { statusOf, type Kind } from '../../lib/status';
import { isLoop } from '../../lib/steps';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { RemedyButton } from '../../ui/RemedyButton';
import { Empty, Loaded } from '../../ui/states';
import { useSteadyRows } from '../../ui/steadyRows';
import { Time } from '../../ui/Time';
import type { Attention, Concern } from './types';

function verdict(concern: Concern): [Kind, string] {
  switch (concern.kind) {
    case 'failed':
      return ['fail', statusOf(concern.status ?? 'FAILED').word];
    case 'hook_failed':
      return ['fail', 'Hook failed'];
    case 'failing':
      return [
        'fail',
        `${plural(concern.count ?? 0, concern.progress?.unit === 'iterations' ? 'iteration' : 'step')} failed`,
      ];
    case 'dropped_signal':
      return ['wait', 'Signal dropped'];
    case 'source':
      return ['fail', 'Source needs attention'];
    case 'retention':
      return ['wait', 'Retention shortened'];
    case 'late':
      return ['wait', 'Late'];
    case 'no_worker':
      return ['wait', 'No worker'];
    case 'breakpoint':
      return ['pause', 'At a breakpoint'];
    case 'paused':
      return ['pause', 'Paused'];
  }
}

function When({
  concern: { kind, since, by, due_time, usual_ms, count: runs = 1 },
}: {
  concern: Concern;
}) {
  if (kind === 'failing') return 'still running';
  if (!since) return null;
  if (kind === 'hook_failed') return <Time at={since} format={relative} />;
  if (kind === 'failed')
    return (
      <>
        <Time at={since} format={relative} />
        {runs > 1 && `, and ${plural(runs - 1, 'earlier run')}`}
      </>
    );
  return (
    <>
      {since === due_time ? 'was due' : 'since'} <Time at={since} />
      {by && `, by ${by}`}
      {usual_ms && `, usually takes ${duration(usual_ms)}`}
    </>
  );
}

function ConcernRow({ concern, gone }: { concern: Concern; gone: boolean }) {
  const { workflow_id, workflow_instance_id, step_id, step_type = '', message, source } = concern;
  const run = workflow_instance_id ? { workflow_id, workflow_instance_id } : undefined;
  const name = run ? `${workflow_id}/${workflow_instance_id}` : (source ?? workflow_id);
  const subjectHref = source ? signalHref(source) : workflowHref(workflow_id);
  const [kind, word] = gone ? ['idle', 'No longer listed'] : verdict(concern);
  return (
    <li className="a">
      <i className={`g ${kind}`} />
      <div className="grow">
        <a className="strong" data-row href={run ? runHref(run) : subjectHref}>
          {name}
        </a>{' '}
        <span className={`st ${kind}`}>{word}</span>{' '}
        <span className="note when">
          <When concern={concern} />
        </span>
        <p className="cause" title={message}>
          {step_id && (
            <>
              <code>{step_id}</code>:{' '}
            </>
          )}
          {concern.summary ?? message}
        </p>
      </div>
      <div className="row" style={{ visibility: gone ? 'hidden' : undefined }}>
        {run && step_id && concern.kind.startsWith('fail') && (
          <a className="btn small" href={runHref(run, step_id)}>
            {isLoop(step_type) ? 'See causes' : 'Open log'}
          </a>
        )}
        {!run && concern.kind === 'late' && (
          <a className="btn small" href={`/s${queryString({ workflow: workflow_id })}`}>
            See signals
          </a>
        )}
        <RemedyButton remedy={concern} subject={name} />
      </div>
    </li>
  );
}

export function AttentionPanel({ query }: { query: UseQueryResult<Attention> }) {
  const { all, owner } = useUrlQuery();
  const { shown, area, notice } = useSteadyRows(
    query.data?.elements ?? [],
    (each) => `${each.kind} ${each.source ?? each.workflow_id} ${each.workflow_instance_id}`,
  );
  return (
    <div {...(query.isPlaceholderData ? {} : area)}>
      <Panel title="Needs attention" aside={notice || 'worst first'}>
        <Loaded query={query}>
          {({ counts, elements, incomplete }) => (
            <>
              {!shown.length && (
                <Empty title="No problems">
                  Runs that fail or are late, breakpoints and paused workflows appear here.
                </Empty>
              )}
              <ul>
                {shown.map(({ key, row, gone }) => (
                  <ConcernRow key={key} concern={row} gone={gone} />
                ))}
              </ul>
              {counts.attention > elements.length && (
                <a
                  className="more"
                  href={
                    all
                      ? `/w${queryString({ owner, status: 'failed,timed_out' })}`
                      : hrefWith({ all: 1 })
                  }
                >
                  {count(counts.attention - elements.length)} more
                </a>
              )}
              {incomplete && (
                <p className="note pad">
                  This list may be incomplete because there are too many runs to check. Filter by
                  owner to narrow it.
                </p>
              )}
            </>
          )}
        </Loaded>
      </Panel>
    </div>
  );
}
