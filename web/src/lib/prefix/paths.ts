/** The server's `http-path-prefix`, under which this script was loaded. */
export const PATH_PREFIX = /^https?:\/\/[^/]+(.*)\/assets\/[^/]+$/.exec(import.meta.url)?.[1] ?? '';

/** The server rejects a prefix that starts like one of its own paths, so this is unambiguous. */
const hasPrefix = (path: string) =>
  path.startsWith(PATH_PREFIX) && /^([/?#]|$)/.test(path.slice(PATH_PREFIX.length));

/** Changes only paths from the root. */
export const withPrefix = (url: string) =>
  /^\/(?![/\\])/.test(url) && !hasPrefix(url) ? PATH_PREFIX + url : url;

export const withoutPrefix = (url: string) =>
  PATH_PREFIX && hasPrefix(url) ? url.slice(PATH_PREFIX.length).replace(/^\/*/, '/') : url;
