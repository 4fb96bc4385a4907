import {
  createBrowserHistory,
  useRouteContext,
  useSearch,
  type RouterHistory,
} from '@tanstack/react-router';
import { queryString, type Query } from './links';
import { withoutPrefix } from './prefix/paths';
import {
  browserUrl,
  currentHref,
  isPage,
  SCOPE,
  scopeName,
  splitScope,
  switchScope,
} from './scope';

let history: RouterHistory | undefined;

function parseLocation(): RouterHistory['location'] {
  const { search, hash } = location;
  const pathname = splitScope(withoutPrefix(location.pathname)).page;
  const state = (window.history.state ?? { __TSR_index: 0 }) as RouterHistory['location']['state'];
  return { href: pathname + search + hash, pathname, search, hash, state };
}

function openHistory() {
  // The URL may name its scope in an older form.
  if (scopeName(SCOPE))
    window.history.replaceState(window.history.state, '', browserUrl(currentHref()));
  return createBrowserHistory({ parseLocation, createHref: browserUrl });
}

/** Its locations are without the path prefix and the scope. */
export const browserHistory = () => (history ??= openHistory());

/** Stays in the scope, unless `target` names another one. */
export function navigate(target: string, { replace = false } = {}) {
  const { scope = SCOPE, page } = splitScope(target);
  if (scopeName(scope) !== scopeName(SCOPE)) switchScope(scope, page, { replace });
  else if (page !== browserHistory().location.href)
    browserHistory()[replace ? 'replace' : 'push'](page);
}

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
  const href = withoutPrefix(link?.getAttribute('href') ?? '');
  if (!link || !isPage(href) || event.defaultPrevented) return;
  const modified = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
  if (event.type === 'click' && !modified && !link.matches('[target]')) {
    event.preventDefault();
    return navigate(href);
  }
  // Only the build adds the scope to links. The browser reads the URL right after the event.
  link.setAttribute('href', browserUrl(href));
}
