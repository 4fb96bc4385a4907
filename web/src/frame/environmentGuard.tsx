import { useRouteContext, type RouteComponent } from '@tanstack/react-router';
import { pageEnvironment } from '../lib/environment';
import { pageHref } from '../lib/links';
import { selectEnvironment, useUrlQuery } from '../lib/url';
import { Empty } from '../ui/states';
import { Page } from './Page';

/** A page that changes another environment than the selected one opens only after a switch. */
export function withEnvironmentGuard(Content: RouteComponent) {
  function EnvironmentGuard() {
    const { rawPath }: { rawPath: string } = useRouteContext({ strict: false });
    const query = useUrlQuery();
    const required = pageEnvironment(pageHref(rawPath, query));
    if (!query.env || required === undefined || required === query.env) return <Content />;
    const name = required || 'production';
    return (
      <Page crumbs={[{ label: query.env }]} help="guide/web#projects-and-environments" live={false}>
        <h1>This page is not available in {query.env}</h1>
        <Empty title={`Changes on this page apply to ${name}`}>
          <a className="btn primary" href="/w">
            Stay in {query.env}
          </a>{' '}
          <button className="btn" onClick={() => selectEnvironment(required)}>
            Switch to {name}
          </button>
        </Empty>
      </Page>
    );
  }
  return Object.defineProperty(EnvironmentGuard, 'preload', { get: () => Content.preload });
}
