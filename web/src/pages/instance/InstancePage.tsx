import './instance.css';
import { lazy, Suspense } from 'react';
import { useApi } from '../../api/queries';
import { workflowPath } from '../../api/routes';
import type { Progress, StepProgress } from '../../api/types';
import { Page } from '../../frame/Page';
import { useCommands } from '../../lib/commands';
import { toast } from '../../lib/feedback';
import { count } from '../../lib/format';
import { useNow } from '../../lib/hooks';
import { below, placeCrumbs, placeHref } from '../../lib/links';
import { hasEnded } from '../../lib/status';
import { edgesOf, isLoop } from '../../lib/steps';
import { hrefWith, keyIn, navigate, useUrlQuery, type UrlQuery } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { Loaded } from '../../ui/states';
import { RunApprovals } from '../approvals/RunApprovals';
import { RunLog } from '../log/RunLog';
import { RunResults } from '../results/RunResults';
import { useDetails, useListEntry, useReasons } from '../run/queries';
import type { RunView } from '../run/resolve';
import { RunWarnings } from '../run/RunWarnings';
import { Why } from '../run/Why';
import { panelQuery } from '../step/SidePanel';
import { FailureLine } from '../summary/FailureLine';
import { useSummary, useSummaryOfOwnRun } from '../summary/useSummary';
import { ValueList } from '../summary/ValueList';
import { placeOfNode } from '../tree/nodes';
import { Timeline } from '../tree/Timeline';
import { mediansOf } from '../workflow/medians';
import { Annotations } from './Annotations';
import { estimate, hasFailures } from './estimate';
import { explanationsOf, severityOf } from './explanations';
import { GraphTab, onlyStepOf } from './GraphTab';
import { openNextFailedIteration } from './nextFailedIteration';
import { runCommand } from './runCommand';
import { RunHeader } from './RunHeader';

const Comparison = lazy(() => import('./Comparison'));
const NewRun = lazy(() => import('./NewRun'));

const TABS = {
  graph: 'Graph',
  timeline: 'Timeline',
  log: 'Run log',
  results: 'Results',
  params: 'Params',
};
type Tab = keyof typeof TABS;

const REASONS_MAX = 3;

const firstTab = (run: Progress) => (run.steps.some((step) => step.dynamic) ? 'timeline' : 'graph');

/** An address without a tab can have the filter of the timeline. */
function tabOf({ tab, q, node }: UrlQuery, run: Progress): Tab {
  const implied = q ? 'timeline' : firstTab(run);
  return keyIn(TABS, tab) ?? (node || onlyStepOf(run) ? 'graph' : implied);
}

/** The causes of a loop's failures are on its own page. */
const stepHref = ({ place }: RunView, tab: Tab, { step_id, type, template }: StepProgress) =>
  tab === 'graph' && (!!template || !isLoop(type))
    ? hrefWith(panelQuery(step_id))
    : placeHref(below(place, step_id));

function useRunKeys(view: RunView, tab: Tab, selected?: string) {
  const { steps } = view.run;
  const failures = steps.filter(hasFailures).sort((a, b) => severityOf(b) - severityOf(a));
  const next = failures[failures.findIndex((step) => step.step_id === selected) + 1];
  const failed = next ?? failures[0];
  const openFailure = (step: StepProgress) => {
    if (next || !view.loop || view.loop.step.template) return navigate(stepHref(view, tab, step));
    openNextFailedIteration(view, view.loop).catch((error: Error) => toast(error.message));
  };
  const telling =
    failed ??
    steps.find((step) => step.status === 'RUNNING') ??
    steps.findLast((step) => step.start_time);
  const openLog = (step: StepProgress) => {
    const focused = document.activeElement?.getAttribute('data-row');
    navigate(focused ? placeHref(placeOfNode(view.place, focused)) : stepHref(view, tab, step));
  };
  useCommands([
    failed && {
      label: 'Open the next failure',
      key: 'f',
      run: () => openFailure(failed),
    },
    !selected &&
      tab !== 'log' &&
      telling && { label: 'Open the log', key: 'l', run: () => openLog(telling) },
  ]);
}

function Tabs({ place, run, tab }: RunView & { tab: Tab }) {
  const { compare } = useUrlQuery();
  return (
    <nav className="tabs" aria-label="Parts">
      {Object.entries(TABS).map(([name, label]) => (
        <a
          key={name}
          href={placeHref(place, { tab: name === firstTab(run) ? null : name, compare })}
          aria-current={name === tab ? 'page' : undefined}
        >
          {label}
        </a>
      ))}
    </nav>
  );
}

function ParamsTab(view: RunView) {
  const params = useDetails(view).data?.params;
  return (
    <Panel title="Params" aside="value and source">
      <Loaded query={useSummaryOfOwnRun(view)}>
        {({ inputs }) => <ValueList values={inputs} params={params} />}
      </Loaded>
    </Panel>
  );
}

export default function InstancePage(view: RunView) {
  const { place, run, loop } = view;
  const url = useUrlQuery();
  const tab = tabOf(url, run);
  const ended = hasEnded(run.status);
  const details = useDetails(view).data;
  const workflow = details?.runtime_workflow;
  const grid = useApi(!loop && `${workflowPath(place.workflow)}/grid`, {
    query: { runs: 40 },
    live: false,
  }).data;
  const reasons = useReasons(view);
  const entry = useListEntry(view);
  const summary = useSummary(view);
  const now = Math.max(run.now, useNow(!ended && 1000));
  const { end, spans } = estimate(run, edgesOf(workflow?.steps ?? []), mediansOf(grid), now);
  const selected = tab === 'graph' ? (url.node ?? onlyStepOf(run)?.step_id) : undefined;
  useRunKeys(view, tab, selected);
  // The panel has the failure of its step, but no link to the causes within a loop.
  const isInPanel = ({ step_id, type, template }: StepProgress) =>
    step_id === selected && (!!template || !isLoop(type));
  const lines = explanationsOf(run, reasons, summary.data).filter(
    ({ step, failed }) => !failed || !step || (!summary.isPending && !isInPanel(step)),
  );
  const shownLines = lines.slice(0, REASONS_MAX);
  const isExplained = shownLines.some(({ step }) => step?.step_id === selected);
  return (
    <Page
      className="p-instance tight"
      crumbs={placeCrumbs(place)}
      cli={runCommand(view, { ...url, node: tab === 'graph' ? url.node : undefined })}
    >
      <RunHeader {...{ view, entry, grid, now }} summary={summary.data} estimatedEnd={end} />
      <RunWarnings {...view} />
      {summary.data?.overhead && <p className="note">{summary.data.overhead.text}.</p>}
      {!ended && <RunApprovals workflow={place.workflow} run={run} selected={selected} />}
      {shownLines.map(({ step, failure, ...line }, i) => {
        const href = step && stepHref(view, tab, step);
        return failure ? (
          <FailureLine key={i} place={place} failure={failure} stepHref={href} />
        ) : (
          <Why key={i} place={place} run={run} href={href} {...line} />
        );
      })}
      {lines.length > REASONS_MAX && (
        <p className="note">
          And {count(lines.length - REASONS_MAX)} more. Select a step to see why it failed or waits.
        </p>
      )}
      <Suspense>
        {url.compare && <Comparison run={run} other={Number(url.compare)} />}
        {url.start && details && entry && summary.data && (
          <NewRun run={details} summary={summary.data} runTs={entry.run_ts} />
        )}
      </Suspense>
      <div className="tab-bar">
        <Tabs {...view} tab={tab} />
        {entry && <Annotations run={entry} />}
      </div>
      {tab === 'graph' && <GraphTab {...{ view, selected, isExplained }} />}
      {tab === 'timeline' && <Timeline {...view} {...{ reasons, now, spans }} />}
      {tab === 'log' && <RunLog {...view} />}
      {tab === 'results' && <RunResults {...view} />}
      {tab === 'params' && <ParamsTab {...view} />}
    </Page>
  );
}
