import './timeline.css';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { get } from '../../api/client';
import { mergeAllPages } from '../../api/pages';
import { useApi } from '../../api/queries';
import type { RunTimeline, TimelineProject } from '../../api/types';
import { clock, day, moment } from '../../lib/format';
import { useSize } from '../../lib/hooks';
import { workflowHref } from '../../lib/links';
import { timeZone } from '../../lib/settings';
import { hrefWith, keyIn, useUrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { Empty, Loaded } from '../../ui/states';
import { mergeTimelines } from './mergePages';
import { TimelineLane, type Scale } from './TimelineLane';
import { TimelineTotals } from './TimelineTotals';

const SPANS = {
  '1h': { label: '1 hour', ahead: '15m', tickMinutes: 10 },
  '6h': { label: '6 hours', ahead: '90m', tickMinutes: 60 },
  '24h': { label: '24 hours', ahead: '6h', tickMinutes: 180 },
  '7d': { label: '7 days', ahead: '42h', tickMinutes: 1440 },
};
const LEGEND = {
  ok: 'Succeeded',
  fail: 'Failed',
  run: 'Running',
  pause: 'Stopped',
  idle: 'Upcoming',
};
const SLOT_PX = 6;
const LANES_SHOWN = 10;
/** Up to this many runs, each event renews the timeline. */
const LIVE_RUNS_MAX = 500;

const useSpan = () => keyIn(SPANS, useUrlQuery().span) ?? '24h';

/** Round times of the user's clock. */
function ticksOf({ since, until }: RunTimeline, minutes: number) {
  const stepMs = 300_000;
  const ticks = [];
  for (let time = Math.ceil(since / stepMs) * stepMs; time < until; time += stepMs) {
    const offset = timeZone.get() ? 0 : new Date(time).getTimezoneOffset();
    if ((time / 60_000 - offset) % minutes === 0) ticks.push(time);
  }
  return ticks;
}

function ProjectLanes(props: { project: TimelineProject; scale: Scale; startsOpen: boolean }) {
  const {
    project: { name, workflows },
    scale,
    startsOpen,
  } = props;
  const { owner } = useUrlQuery();
  const filter = { owner, since: useSpan() };
  const [isOpen, setOpen] = useState(startsOpen);
  const limit = useLimit(LANES_SHOWN);
  return (
    <div className="project">
      <ul>
        <TimelineLane
          {...scale}
          workflows={workflows}
          filter={name ? { ...filter, prefix: `${name}.` } : undefined}
        >
          <button className="name" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            <span className="cut">{name || 'No project'}</span>
          </button>
        </TimelineLane>
        {workflows.slice(0, isOpen ? limit.value : 0).map((workflow) => {
          const id = workflow.workflow_id;
          return (
            <TimelineLane
              key={id}
              {...scale}
              workflows={[workflow]}
              filter={{ ...filter, workflow: id }}
            >
              <a className="name cut" href={workflowHref(id)} title={id}>
                {id.slice(name ? name.length + 1 : 0) || id}
              </a>
            </TimelineLane>
          );
        })}
      </ul>
      {isOpen && <ShowMore limit={limit} total={workflows.length} />}
    </div>
  );
}

function Chart({ timeline }: { timeline: RunTimeline }) {
  const { now, since, until, complete_since, projects } = timeline;
  const showsAll = useUrlQuery().runs === 'all';
  const [ref, { width }] = useSize();
  const limit = useLimit(LANES_SHOWN);
  const x = (time: number) => ((time - since) / (until - since)) * width;
  const isPartial = complete_since > since || timeline.running_incomplete;
  const scale = { since, until, isPartial, slotCount: Math.max(1, Math.floor(width / SLOT_PX)) };
  const ticks = ticksOf(timeline, SPANS[useSpan()].tickMinutes * (width < 600 ? 2 : 1));
  const hasRoom = (left: number) => Math.abs(left - x(now)) > 44 && left > 16 && left < width - 16;
  const isSmall = projects.flatMap(({ workflows }) => workflows).length <= 6;
  return (
    <>
      <TimelineTotals timeline={timeline} />
      <div className="chart">
        <div className="axis" ref={ref} aria-hidden>
          <i className="future" style={{ left: x(now) }} />
          <i className="omitted" style={{ width: x(complete_since) }} />
          {ticks.map((time) => (
            <span key={time} style={{ left: x(time) }}>
              {hasRoom(x(time)) && (
                <b>{clock(time) === '00:00' ? day(time).replace(/ \S+$/, '') : clock(time)}</b>
              )}
            </span>
          ))}
          <span className="now" style={{ left: x(now) }}>
            <b>Now</b>
          </span>
        </div>
        {projects.slice(0, limit.value).map((project) => (
          <ProjectLanes key={project.name} project={project} scale={scale} startsOpen={isSmall} />
        ))}
      </div>
      <ShowMore limit={limit} total={projects.length} />
      <footer className="note">
        {Object.entries(LEGEND).map(([kind, label]) => (
          <span key={kind} className={`legend-item ${kind}`}>
            {label}
          </span>
        ))}
        <span className="grow num">
          {complete_since > since &&
            `Runs that finished before ${moment(complete_since)} are omitted. `}
          {timeline.running_incomplete && 'Some runs in progress are omitted. '}
          {timeline.upcoming_incomplete && 'Some upcoming runs are omitted.'}
        </span>
        {showsAll ? (
          <a href={hrefWith({ runs: '' })}>Resume updates</a>
        ) : (
          timeline.page_info?.has_next_page && <a href={hrefWith({ runs: 'all' })}>Show all runs</a>
        )}
      </footer>
    </>
  );
}

export function TimelinePanel() {
  const { owner, runs: shown } = useUrlQuery();
  const span = useSpan();
  const [isLive, setLive] = useState(true);
  const showsAll = shown === 'all';
  const filter = { owner, since: span, ahead: SPANS[span].ahead };
  const newest = useApi(!showsAll && '/runs/timeline', {
    query: filter,
    live: isLive,
    everyMs: 15_000,
  });
  const pages = useQuery({
    enabled: showsAll,
    queryKey: ['/runs/timeline', 'pages', filter],
    queryFn: ({ signal }) =>
      mergeAllPages(
        (cursor) => get('/runs/timeline', { ...filter, cursor }, signal),
        mergeTimelines,
      ),
  });
  const query = showsAll ? pages : newest;
  const runs = query.data?.projects.flatMap(({ workflows }) =>
    workflows.flatMap((each) => each.runs),
  );
  if (isLive && runs && runs.length > LIVE_RUNS_MAX) setLive(false);
  const spans = Object.entries(SPANS).map(([value, { label }]) => (
    <a
      key={value}
      className="btn quiet small"
      href={hrefWith({ span: value })}
      aria-current={value === span || undefined}
    >
      {label}
    </a>
  ));
  return (
    <Panel title="Timeline" className="run-timeline" aside={spans}>
      <Loaded query={query}>
        {(timeline) =>
          timeline.projects.length || timeline.complete_since > timeline.since ? (
            <Chart timeline={timeline} />
          ) : (
            <Empty title="No runs in this period" />
          )
        }
      </Loaded>
    </Panel>
  );
}
