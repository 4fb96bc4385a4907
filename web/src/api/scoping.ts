// How the client keeps requests within the scope, so that pages need not know it.
import { isRecord } from '../lib/json';
import type { Query } from '../lib/links';
import { ENVIRONMENT, SCOPE, STORED_PREFIX, storedName } from '../lib/scope';
import { createStore } from '../lib/store';

const WORKFLOW_LISTS = /^\/(workflows|runs|runs\/timeline|instances|late|starts|breakpoints)$/;
/** These omit environments by default. */
const PROBLEM_LISTS = /^\/(attention|failures|approvals)$/;
/** Projects share these objects. */
const SHARED_LISTS = /^\/(connections|secrets|catalog)$/;

/** Only an unfiltered list has a total, so `production` is sent only if it has an effect. */
export const hasEnvironments = createStore(false);

/** Restricts a filter of workflows or runs to the scope. In an environment, the header does that. */
export function scopedFilter(filter: Query = {}): Query {
  if (ENVIRONMENT || filter.workflow) return filter;
  if (!SCOPE.project) return { ...filter, production: hasEnvironments.get() || undefined };
  return filter.owner
    ? { ...filter, id_prefix: filter.id_prefix || `${SCOPE.project}.` }
    : { ...filter, owner: `project:${SCOPE.project}` };
}

/** The query of a read. */
export function scopedQuery(route: string, query: Query = {}): Query {
  if (WORKFLOW_LISTS.test(route) || (SCOPE.project && PROBLEM_LISTS.test(route)))
    return scopedFilter(query);
  if (SHARED_LISTS.test(route)) return { ...query, production: !ENVIRONMENT || undefined };
  if (route !== '/grants/check') return query;
  const scope = String(query.scope).replace(
    /^((?:workflow|signal|secret|connection):)(.+)/,
    (_, kind: string, name: string) => kind + storedName(name),
  );
  return { ...query, scope };
}

/** What users or their steps wrote, and what goes back to the server as it is. */
const VERBATIM_FIELDS =
  /^(value|evaluated_result|previous|\w*params|outputs|overrides|text|lines|rows|\w*cursor|path|\w*url|job_type)$/;
const SENTENCE_FIELDS = /^(message|detail|summary|warnings?|errors|title|label|log)$/;
const NAME_KIND = /^((workflow|signal|source|connection|secret):)?$/;

/** Removes the environment's prefix from the names in a response. The header restores it. */
export function withPlainNames(value: unknown, prefix = STORED_PREFIX, field = ''): unknown {
  if (!prefix || VERBATIM_FIELDS.test(field)) return value;
  if (typeof value === 'string')
    return value.replaceAll(prefix, (_, at: number) => {
      const before = value.slice(0, at);
      const isName = SENTENCE_FIELDS.test(field) ? isInProse(before) : NAME_KIND.test(before);
      return isName ? '' : prefix;
    });
  if (Array.isArray(value)) return value.map((each) => withPlainNames(each, prefix, field));
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [
      withPlainNames(key, prefix),
      withPlainNames(each, prefix, key),
    ]),
  );
}

/** With a plain name, a URL or a suggested command would refer to production. */
const isInProse = (before: string) => /(^|[ ["])$/.test(before) && !/\btutti /.test(before);
