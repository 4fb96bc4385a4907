import type { CSSProperties } from 'react';
import type { Reason, StepProgress, Workflow } from '../../api/types';
import { taskRowsOf } from '../../lib/airflow';
import { clock, clockSeconds, count, day, duration, percent } from '../../lib/format';
import { below, placeHref } from '../../lib/links';
import { shownStepStatus, statusOf } from '../../lib/status';
import { idColumnPx, typeWord } from '../../lib/steps';
import { useUrlQuery } from '../../lib/url';
import { SearchField } from '../../ui/SearchField';
import { Status } from '../../ui/status';
import { TypeIcon } from '../../ui/TypeIcon';
import { VirtualRows } from '../../ui/VirtualRows';
import type { RunView } from '../run/resolve';
import { endedOf, hasFailures, loopShares, type Span } from './estimate';

const TICK_SECONDS = [
  1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 86_400, 172_800, 604_800,
];

function ticksOf({ start, end }: Span) {
  const step =
    1000 * (TICK_SECONDS.find((seconds) => seconds * 6000 > end - start) ?? (end - start) / 6000);
  const format = step < 60_000 ? clockSeconds : step < 86_400_000 ? clock : day;
  const ticks = [];
  for (let time = Math.ceil(start / step) * step; time <= end; time += step)
    ticks.push({ time, label: format(time) });
  return ticks;
}

export function Timeline({
  place,
  run,
  now,
  spans,
  reasons,
  workflow,
}: RunView & { workflow?: Workflow; reasons: Reason[]; now: number; spans: Map<string, Span> }) {
  const { q = '' } = useUrlQuery();
  const start = run.start_time ?? run.create_time;
  const end = Math.max(
    start + 1,
    run.end_time ?? now,
    ...[...spans.values()].map((span) => span.end),
  );
  const share = (ms: number) => `${(100 * ms) / (end - start)}%`;
  const bar = (from: number, to: number, className: string) => (
    <i className={className} style={{ left: share(from - start), width: share(to - from) }} />
  );
  const all = taskRowsOf(run.steps, workflow, (step) => [statusOf(step.status, 'step').kind]);
  const steps = all.filter((step) =>
    `${step.title} ${statusOf(shownStepStatus(step), 'step').word}`
      .toLowerCase()
      .includes(q.toLowerCase()),
  );
  const isLong = all.length > 15;
  if (isLong) steps.sort((a, b) => Number(hasFailures(b)) - Number(hasFailures(a)));

  const row = (step: StepProgress & { title: string }) => {
    const { step_id, type, attempt, start_time, end_time, foreach } = step;
    const status = shownStepStatus(step);
    const { kind, word } = statusOf(status, 'step');
    const span = spans.get(step_id);
    const waits = kind === 'wait' || kind === 'retry' || status === 'PAUSED';
    const since = waits && reasons.find((reason) => reason.step_id === step_id)?.since;
    return (
      <a key={step_id} className="line" href={placeHref(below(place, step_id))} data-row={step_id}>
        <b className="cut" title={step.title}>
          {step.title}
        </b>
        <span className="soft wide row">
          <TypeIcon type={step.template ? 'template' : type} />
          <span className="cut">{step.template ?? typeWord(type)}</span>
        </span>
        <Status status={status} of="step">
          {word}
          {foreach && kind === 'run' && ` ${percent(endedOf(loopShares(foreach)), foreach.total)}`}
        </Status>
        <span className="num nowrap">
          {start_time ? duration((end_time ?? now) - start_time) : since && duration(now - since)}
        </span>
        <div className="tl wide">
          {start_time &&
            (attempt ? (
              bar(start_time, end_time ?? now, kind)
            ) : (
              <span className="note">kept from an earlier run</span>
            ))}
          {since && bar(since, now, `${kind} pending`)}
          {span && bar(span.start, span.end, 'ghost')}
          {!run.end_time && <span className="now" style={{ left: share(now - start) }} />}
        </div>
      </a>
    );
  };
  return (
    <section
      className="panel timeline"
      aria-label="Steps and timeline"
      style={{ '--ids': `${idColumnPx(run.steps, 168)}px` } as CSSProperties}
    >
      {(isLong || q) && (
        <header>
          <SearchField name="q" label="Find steps by name or status" />
          <span className="aside">
            {count(steps.length)} of {count(all.length)}
          </span>
        </header>
      )}
      <div className="line head">
        <span>Step</span>
        <span className="wide">Type</span>
        <span>Status</span>
        <span className="num">Duration</span>
        <div className="tl wide">
          {ticksOf({ start, end })
            .filter(({ time }) => time - start > (end - start) / 30)
            .filter(({ time }) => run.end_time ?? Math.abs(time - now) > (end - start) / 10)
            .map(({ time, label }) => (
              <span key={time} style={{ left: share(time - start) }}>
                {label}
              </span>
            ))}
          {!run.end_time && (
            <span className="accent strong" style={{ left: share(now - start) }}>
              now
            </span>
          )}
        </div>
      </div>
      <VirtualRows rows={steps} rowHeight={35}>
        {row}
      </VirtualRows>
    </section>
  );
}
