import { lazyRouteComponent } from '@tanstack/react-router';
import { useEffect, type ReactNode } from 'react';
import { Empty } from '../ui/states';
import { Page } from './Page';
import { withPrefix } from '../lib/prefix/paths';

const RETRY_MS = 2000;

const serverResponds = () =>
  fetch(withPrefix('/'), { cache: 'no-store' }).then(
    ({ ok }) => ok,
    () => false,
  );

function ServerDown() {
  useEffect(() => {
    // Browsers do not repeat an import that failed, so the whole page has to load again.
    const retry = () => serverResponds().then((responds) => responds && location.reload());
    const timer = setInterval(() => void retry(), RETRY_MS);
    return () => clearInterval(timer);
  }, []);
  return (
    <Page crumbs={[{ label: 'Offline' }]} cli="tutti node">
      <h1>The server is not responding</h1>
      <Empty title="This page opens when the server is back" />
    </Page>
  );
}

/**
 * A page that is loaded on first use. If that fails, the router reloads the window, which helps
 * after an upgrade but would end on the browser's error page while the server is down.
 */
export const lazyPage = (load: () => Promise<{ default: () => ReactNode }>) =>
  lazyRouteComponent(() =>
    load().catch(async (error: unknown) => {
      if (await serverResponds()) throw error;
      return { default: ServerDown };
    }),
  );
