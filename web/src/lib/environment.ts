// The environment of a URL without the path prefix. The empty string stands for production.
import { environmentOf } from './filters';
import { queryString } from './links';

const parse = (href: string) => new URL(`http://tutti${href}`);

/** The environment that the actions of a page change. A list has none: it follows the selection. */
export function pageEnvironment(href: string) {
  const { pathname, searchParams: query } = parse(href);
  const [, root = '', segment] = pathname.split('/');
  const focus = query.get('focus')?.replace(/^\w+:/, '');
  const entry = segment || query.get('name') || query.get('workflow') || focus || undefined;
  const name = new Map([
    // The ID of an iteration does not name its environment.
    ['w', segment && !/^maestro_(foreach|while)_/.test(segment) ? segment : undefined],
    ['s', entry],
    ['catalog', entry],
    ['edit', segment ?? ''],
    ['new', query.get('workflow') ?? ''],
    ['move', ''],
    ['admin', ''],
  ]).get(root);
  return name === undefined ? undefined : (environmentOf(name) ?? '');
}

export const selectedEnvironment = (href: string) =>
  parse(href).searchParams.get('env') || pageEnvironment(href) || '';

/** `target` with the environment that is selected at `current`, unless `target` has its own `env`. */
export function keepEnvironment(target: string, current: string) {
  const env = selectedEnvironment(current);
  const { pathname, search, searchParams, hash } = parse(target);
  if (!env || searchParams.has('env') || pageEnvironment(target) === env) return target;
  return `${pathname}${search ? `${search}&` : '?'}${queryString({ env }).slice(1)}${hash}`;
}
