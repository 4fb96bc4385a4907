import {
  createRootRoute,
  createRoute,
  createRouter,
  lazyRouteComponent,
} from '@tanstack/react-router';
import type { ReactNode } from 'react';
import { Frame } from './frame/Frame';
import { queryString } from './lib/links';
import { browserHistory } from './lib/url';
import { Page } from './frame/Page';
import { Empty, ErrorNote } from './ui/states';

const root = createRootRoute({ component: Frame });

function page(path: string, load: () => Promise<{ default: () => ReactNode }>) {
  return createRoute({
    getParentRoute: () => root,
    path,
    component: lazyRouteComponent(load),
    // The router's own params cannot tell a slash from one that is encoded in a loop param.
    beforeLoad: () => ({ rawPath: browserHistory().location.pathname }),
    remountDeps: ({ params }) => params,
  });
}

// The server must know each first segment: see `page_roots` in actors/routes/web_files.cpp.
export const router = createRouter({
  history: browserHistory(),
  routeTree: root.addChildren([
    page('/', () => import('./pages/home/HomePage')),
    page('/w', () => import('./pages/list/ListPage')),
    page('/w/$workflow', () => import('./pages/workflow/WorkflowPage')),
    page('/w/$workflow/$instance/$', () => import('./pages/run/RunRoute')),
    page('/s/$', () => import('./pages/signals/SignalsPage')),
    page('/edit/$', () => import('./pages/editor/EditorPage')),
    page('/new/$', () => import('./pages/new/NewPage')),
    page('/cluster', () => import('./pages/cluster/ClusterPage')),
  ]),
  parseSearch: (text) => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: queryString,
  defaultNotFoundComponent: () => (
    <Page crumbs={[{ label: 'Not found' }]} cli="tutti ps">
      <h1>Not found</h1>
      <Empty title="No page has this address">
        <a href="/">Go home</a>
      </Empty>
    </Page>
  ),
  defaultErrorComponent: ({ error }) => (
    <Page crumbs={[{ label: 'Error' }]} cli="tutti ps">
      <h1>This page cannot be shown</h1>
      <ErrorNote error={error} retry={() => location.reload()} />
    </Page>
  ),
});
