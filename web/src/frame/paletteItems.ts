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
import { timeZone, toggleTheme } from '../lib/settings';
import { navigate } from '../lib/url';
import { ADMIN_TABS } from '../pages/admin/tabs';
import { accountCommand } from './Account';
import { useCurrentEnvironment } from './EnvironmentSwitch';
import { withoutPrefix } from '../lib/prefix/paths';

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

const everywhere = (): Item[] => [
  link('Home', '/', 'page'),
  link('Workflows', '/w', 'page'),
  link('Runs', '/runs', 'page'),
  link('Catalog', '/catalog', 'page'),
  link('Signals', '/s', 'page'),
  link('Editor', '/edit', 'page'),
  link('Cluster and nodes', '/cluster', 'page'),
  link('Run a query', '/new/Sql', 'page'),
  link('Run a notebook', '/new', 'page'),
  link('New workflow from a template', '/new?templates=all', 'page'),
  link('Move data', '/move', 'page'),
  link('Connections', '/connections', 'page'),
  link('Secrets', '/secrets', 'page'),
  ...Object.entries(ADMIN_TABS).map(([tab, label]) => link(label, `/admin/${tab}`, 'page')),
  link('Documentation', '/docs', 'page'),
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
  const [, root, ...segments] = withoutPrefix(location.pathname).split('/');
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
function useFound(q: string, env?: string): Item[] {
  const byParam = /^[\w.-]+=./.test(q);
  const byName = !!q && !byParam;
  const options = { query: { q, env, first: FEW }, live: false };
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
  const env = useCurrentEnvironment();
  const found = useFound(settled, env);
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
  ];
}
