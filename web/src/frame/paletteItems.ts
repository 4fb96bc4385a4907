import { useQuery } from '@tanstack/react-query';
import { get } from '../api/client';
import { useApi } from '../api/queries';
import { runPath, stepPath } from '../api/routes';
import { currentCommands, type PageCommand } from '../lib/commands';
import { useDebounced } from '../lib/hooks';
import {
  below,
  parsePlace,
  placeHref,
  placeName,
  runAt,
  runHref,
  runsHref,
  signalHref,
  workflowHref,
  type Place,
  shownId,
} from '../lib/links';
import { PROJECT_PAGE, SCOPE } from '../lib/scope';
import { timeZone, toggleTheme } from '../lib/settings';
import { browserHistory, navigate } from '../lib/url';
import { ADMIN_TABS } from '../pages/admin/tabs';
import { PROJECT_TABS } from '../pages/project/tabs';
import { accountCommand } from './Account';
import { switchTo, useScopeNames } from './ScopeSwitch';

export interface Item extends PageCommand {
  hint?: string;
  status?: string;
}

const FEW = 5;

const link = (label: string, href: string, hint: string, status?: string): Item => ({
  label,
  hint,
  status,
  run: () => navigate(href),
});

const PAGES: Record<string, string> = {
  '/': 'Home',
  '/w': 'Workflows',
  '/runs': 'Runs',
  '/catalog': 'Catalog',
  '/s': 'Signals',
  '/edit': 'Editor',
  '/cluster': 'Cluster and nodes',
  '/new/Sql': 'Run a query',
  '/new': 'Run a notebook',
  '/new?templates=all': 'New workflow from a template',
  '/move': 'Move data',
  '/connections': 'Connections',
  '/secrets': 'Secrets',
  ...(SCOPE.project && tabsOf(PROJECT_PAGE, PROJECT_TABS)),
  ...tabsOf('/admin', ADMIN_TABS),
  '/docs': 'Documentation',
};

function tabsOf(page: string, tabs: Record<string, string>) {
  return Object.fromEntries(Object.entries(tabs).map(([tab, label]) => [`${page}/${tab}`, label]));
}

const everywhere = (): Item[] => [
  ...Object.entries(PAGES).map(([href, label]) => link(label, href, 'page')),
  timeZone.get()
    ? { label: 'Show local times, not UTC', run: () => timeZone.set('') }
    : { label: 'Show times in UTC', run: () => timeZone.set('UTC') },
  { label: 'Switch between light and dark theme', run: toggleTheme },
  accountCommand,
];

async function iterationsIn(place: Place, where: string) {
  const run = await get(`${runPath(runAt(place))}/progress`);
  const loops = run.steps.filter((step) => step.foreach ?? step.while).slice(0, FEW);
  return gather(
    loops.map(async ({ step_id }) => {
      const found = await get(`${stepPath(run, step_id)}/iterations`, {
        where,
        first: FEW,
      });
      return found.elements.map(({ name, status }) => {
        const target = below(place, step_id, name);
        return link(placeName(target), placeHref(target), 'iteration', status);
      });
    }),
  );
}

/** A loop refuses a search by a param that it does not have; the other loops still count. */
const gather = async (searches: Promise<Item[]>[]) =>
  (await Promise.allSettled(searches)).flatMap((each) =>
    each.status === 'fulfilled' ? each.value : [],
  );

/** Searches the loops of the run on the page, or else those of the newest runs. */
async function findIterations(where: string) {
  const [, root, ...segments] = browserHistory().location.pathname.split('/');
  const here = root === 'w' && parsePlace(segments.slice(0, 2));
  if (here) return iterationsIn(here, where);
  const runs = await get('/runs', {
    workflow: root === 'w' ? segments[0] : '',
    first: 2 * FEW,
  });
  return gather(
    runs.elements.map((run) =>
      iterationsIn(
        { workflow: run.workflow_id, instance: run.workflow_instance_id, path: [] },
        where,
      ),
    ),
  );
}

/** What the server knows by this text: workflows, their runs, signals and iterations. */
function useFound(q: string): Item[] {
  const byParam = /^[\w.-]+=./.test(q);
  const byName = !!q && !byParam;
  const options = { query: { q, first: FEW }, live: false };
  const workflows = useApi(byName && '/workflows', options).data?.elements ?? [];
  const workflow = workflows[0]?.workflow_id;
  const runs =
    useApi(!!workflow && '/runs', {
      query: { workflow, first: 3 },
      live: false,
    }).data?.elements ?? [];
  const signals = useApi(byName && '/signal-names', options).data?.elements ?? [];
  const iterations = useQuery({
    queryKey: ['palette', location.pathname, q],
    queryFn: () => findIterations(q),
    enabled: byParam,
  }).data;
  return [
    ...workflows.map((each) => link(shownId(each), workflowHref(each.workflow_id), 'workflow')),
    ...signals.map(({ name }) => link(name, signalHref(name), 'signal')),
    ...runs.map((run) =>
      link(`${shownId(run)}/${run.workflow_instance_id}`, runHref(run), 'run', run.status),
    ),
    ...(iterations
      ? [...iterations, link(`Runs with ${q}`, runsHref({ param: q }), 'search')]
      : []),
  ];
}

export function usePaletteItems(text: string): Item[] {
  const settled = useDebounced(text, 120);
  const { projects, environments } = useScopeNames();
  const found = useFound(settled);
  const place = parsePlace(text);
  const node = /^n(?:ode)? ?(\d+)$/i.exec(text)?.[1];
  const words = text.toLowerCase().split(/\s+/);
  return [
    ...(place ? [link(text, placeHref(place), 'run')] : []),
    ...(node ? [link(`Node ${node}`, `/cluster?node=${node}`, 'node')] : []),
    ...[...everywhere(), ...currentCommands()].filter(({ label }) =>
      words.every((word) => ` ${label.toLowerCase()}`.includes(` ${word}`)),
    ),
    ...(settled === text ? found : []),
    // Only on request, so that Enter after the name of a workflow cannot leave an environment.
    ...(words[0] === 'switch' ? [...projects, ...environments] : [])
      .filter((name) => words.every((word) => `switch to ${name}`.includes(word)))
      .slice(0, 2 * FEW)
      .map((name) => ({
        label: `Switch to ${name}`,
        hint: name.includes('@') ? 'environment' : 'production',
        run: () => switchTo(name),
      })),
  ];
}
