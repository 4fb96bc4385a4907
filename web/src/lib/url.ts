import {
  createBrowserHistory,
  useRouteContext,
  useSearch,
  type RouterHistory,
} from '@tanstack/react-router';
import { keepEnvironment } from './environment';
import { queryString, type Query } from './links';
import { withoutPrefix, withPrefix } from './prefix/paths';

let history: RouterHistory | undefined;

function parseLocation(): RouterHistory['location'] {
  const { search, hash } = location;
  const pathname = withoutPrefix(location.pathname);
  const state = (window.history.state ?? { __TSR_index: 0 }) as RouterHistory['location']['state'];
  return { href: pathname + search + hash, pathname, search, hash, state };
}

/** Its locations are without the path prefix. */
export const browserHistory = () =>
  (history ??= createBrowserHistory({ parseLocation, createHref: withPrefix }));

/** Keeps the selected environment. Only `selectEnvironment` returns to production. */
export function navigate(target: string, { replace = false } = {}) {
  const current = browserHistory().location.href;
  const href = keepEnvironment(target, current);
  if (href !== current) browserHistory()[replace ? 'replace' : 'push'](href);
}

export const selectEnvironment = (env: string, changes?: Query) =>
  browserHistory().push(hrefWith({ ...changes, env }));

export type UrlQuery = Record<string, string | undefined>;

/** A value of the URL's query, if it is one of the keys of `choices`. */
export const keyIn = <Key extends string>(choices: Record<Key, unknown>, value?: string) =>
  (Object.keys(choices) as Key[]).find((key) => key === value);

/** The query as it is now. `useUrlQuery` has it only with the next render. */
export const currentQuery = (): UrlQuery =>
  Object.fromEntries(new URLSearchParams(browserHistory().location.search));

/** The address of this view with some members of its query changed; empty ones are removed. */
export function hrefWith(changes: Query) {
  return browserHistory().location.pathname + queryString({ ...currentQuery(), ...changes });
}

export const setQuery = (changes: Query, options?: { replace?: boolean }) =>
  navigate(hrefWith(changes), options);

export const useUrlQuery = (): UrlQuery => useSearch({ strict: false });

/** The decoded segments behind the first one: `['sales', 'daily']` for `/s/sales/daily`. */
export const segmentsOf = (rawPath: string) =>
  rawPath.replace(/\/$/, '').split('/').slice(2).map(decodeURIComponent);

export function useSegments() {
  const { rawPath }: { rawPath: string } = useRouteContext({ strict: false });
  return segmentsOf(rawPath);
}

/** The events with which a user opens or copies a link. */
export const LINK_EVENTS = ['click', 'auxclick', 'contextmenu'] as const;

/** Lets the router follow plain `<a href>` elements, which cost nothing in lists of thousands. */
export function followLink(event: MouseEvent) {
  const link = (event.target as Element).closest('a:not([download])');
  const original = link?.getAttribute('href') ?? '';
  const href = withoutPrefix(original);
  if (!link || !/^\/(?!\/|api\/)/.test(href) || event.defaultPrevented) return;
  const modified = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
  if (event.type === 'click' && !modified && !link.matches('[target]')) {
    event.preventDefault();
    return navigate(href);
  }
  // The browser reads the URL for a new tab right after the event. The link can outlive the selection.
  const kept = withPrefix(keepEnvironment(href, browserHistory().location.href));
  link.setAttribute('href', kept);
  setTimeout(() => link.getAttribute('href') === kept && link.setAttribute('href', original));
}
