import {
  createRootRoute,
  createRoute,
  createRouter,
  type RouteComponent,
} from '@tanstack/react-router';
import { Frame } from './frame/Frame';
import { lazyPage } from './frame/lazyPage';
import { withScopeGuard } from './frame/scopeGuard';
import { queryString } from './lib/links';
import { SCOPE } from './lib/scope';
import { browserHistory, segmentsOf } from './lib/url';
import { Page } from './frame/Page';
import HomePage from './pages/home/HomePage';
import type { readRunAhead } from './pages/run/RunRoute';
import { Empty, ErrorNote } from './ui/states';

const root = createRootRoute({ component: Frame });

let readLoadedRunAhead: typeof readRunAhead | undefined;

async function loadRunRoute() {
  const module = await import('./pages/run/RunRoute');
  readLoadedRunAhead = module.readRunAhead;
  return module;
}

/** Waits for nothing once the code is there. If it cannot be loaded, `lazyPage` says so. */
const loadAndReadRunAhead: typeof readRunAhead = (segments, url) =>
  readLoadedRunAhead
    ? readLoadedRunAhead(segments, url)
    : loadRunRoute().then(
        (module) => module.readRunAhead(segments, url),
        () => undefined,
      );

function page(path: string, component: RouteComponent, readAhead?: typeof readRunAhead) {
  return createRoute({
    getParentRoute: () => root,
    path,
    component: withScopeGuard(component),
    beforeLoad: ({ search }) => {
      // Most pages lead to a run. Only the first screen leaves that code out, to stay small.
      if (path !== '/' && !readLoadedRunAhead) loadRunRoute().catch(() => undefined);
      // The router's own params cannot tell a slash from one that is encoded in a loop param.
      const rawPath = browserHistory().location.pathname;
      const ready = readAhead?.(segmentsOf(rawPath), search);
      return ready ? ready.then(() => ({ rawPath })) : { rawPath };
    },
    remountDeps: ({ params }) => params,
  });
}

// The server must know each first segment: see `page_roots` in actors/api/system/web_files.cpp.
export const router = createRouter({
  history: browserHistory(),
  routeTree: root.addChildren([
    page('/', HomePage),
    page(
      '/w',
      lazyPage(() => import('./pages/list/ListPage')),
    ),
    page(
      '/w/$workflow',
      lazyPage(() => import('./pages/workflow/WorkflowPage')),
    ),
    page('/w/$workflow/$instance/$', lazyPage(loadRunRoute), loadAndReadRunAhead),
    page(
      '/s/$',
      lazyPage(() => import('./pages/signals/SignalsPage')),
    ),
    page(
      '/catalog',
      lazyPage(() => import('./pages/signals/SignalsPage')),
    ),
    page(
      '/catalog/usages',
      lazyPage(() => import('./pages/usages/UsagesPage')),
    ),
    // These three bring the editor and a YAML library.
    page(
      '/edit/$',
      lazyPage(() => import('./pages/editor/EditorPage')),
    ),
    page(
      '/new/$',
      lazyPage(() => import('./pages/new/NewPage')),
    ),
    page(
      '/move',
      lazyPage(() => import('./pages/move/MovePage')),
    ),
    page(
      '/connections',
      lazyPage(() => import('./pages/connections/ConnectionsPage')),
    ),
    page(
      '/secrets',
      lazyPage(() => import('./pages/secrets/SecretsPage')),
    ),
    page(
      '/runs',
      lazyPage(() => import('./pages/runs/RunsPage')),
    ),
    page(
      '/cluster',
      lazyPage(() => import('./pages/cluster/ClusterPage')),
    ),
    page(
      '/admin/project/$',
      lazyPage(() =>
        SCOPE.project ? import('./pages/project/ProjectPage') : import('./pages/admin/AdminPage'),
      ),
    ),
    page(
      '/admin/$',
      lazyPage(() => import('./pages/admin/AdminPage')),
    ),
    page(
      '/docs/$',
      lazyPage(() => import('./pages/docs/DocsPage')),
    ),
  ]),
  parseSearch: (text) => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: queryString,
  defaultNotFoundComponent: () => (
    <Page crumbs={[{ label: 'Not found' }]}>
      <h1>Not found</h1>
      <Empty title="Page not found">
        <a href="/">Go home</a>
      </Empty>
    </Page>
  ),
  defaultErrorComponent: ({ error }) => (
    <Page crumbs={[{ label: 'Error' }]}>
      <h1>This page cannot be shown</h1>
      <ErrorNote error={error} retry={() => location.reload()} />
    </Page>
  ),
});
