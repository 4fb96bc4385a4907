import { ENVIRONMENT } from '../lib/scope';
import type { Input, Method, QueryOf, Result, Route } from './routes';
import { scopedQuery } from './scoping';
import type { Caller, MaestroError, Problem } from './types';
import { warn } from '../lib/feedback';
import { isRecord, parseJson, toJson } from '../lib/json';
import { queryString, type Query } from '../lib/links';
import { withPrefix } from '../lib/prefix/paths';
import { userName } from '../lib/settings';
import { createStore } from '../lib/store';

const BASE = '/api/v3';

export const apiUrl = (route: string, query?: Query) =>
  withPrefix((/^\/(api|auth)\//.test(route) ? '' : BASE) + route) + queryString(query);

/** Responses that do not come from the API's routes can have Maestro's format, or no body. */
type ErrorBody = Partial<Problem & Pick<MaestroError, 'message'>>;

export class ApiError extends Error {
  readonly errors: string[];
  readonly retryable: boolean;

  /** The status is 0 if no answer came. */
  constructor(
    readonly status: number,
    readonly body: ErrorBody,
  ) {
    super(body.detail ?? body.message ?? `The server returned status ${status}.`);
    this.errors = body.errors ?? [];
    this.retryable = body.retryable ?? (status === 0 || status >= 502);
  }
}

export const isForbidden = (error: unknown) => error instanceof ApiError && error.status === 403;

/** A precondition or a plan no longer holds, so nothing was changed. */
export const isOutdated = (error: unknown) =>
  error instanceof ApiError && error.body.reason === 'state_changed';

/** What was read before is deleted, or is no longer the user's to see. */
export const isGone = (error: unknown) =>
  error instanceof ApiError && [403, 404].includes(error.status);

/** Who is signed in; undefined on a server without a login. */
export const account = createStore<Caller | undefined>(undefined);
export const signedOut = createStore(false);

/** Since when the event stream is lost. Reads accept old data for that time. */
export const lostSince = createStore<number | undefined>(undefined);
/** How far back answers from copies without a leader may date, by their header `Age`. */
export const staleSince = createStore<number | undefined>(undefined);
let staleTimer: ReturnType<typeof setTimeout>;

function noteAge(seconds: number) {
  if (!seconds) return;
  staleSince.set(Date.now() - seconds * 1000);
  clearTimeout(staleTimer);
  staleTimer = setTimeout(() => staleSince.set(undefined), 12_000);
}

/** The routes that accept `partial`. */
const PARTIAL_LISTS =
  /^\/(workflows|workflow-groups|runs|runs\/timeline|instances|late|attention|failures|breakpoints|starts|lineage|signal-names)$/;

interface Options {
  query?: Query;
  /** A string goes as YAML, a blob as it is, anything else as JSON. */
  body?: unknown;
  signal?: AbortSignal;
  token?: string;
  /** Leaves the selected environment, as a promotion must. */
  inProduction?: boolean;
}

/** The results of dry runs and validations are shown by their callers. */
const isChange = (method: string, route: string, query?: Query) =>
  method !== 'GET' && !query?.dry_run && !route.startsWith('/workflows/actions/validate');

function showWarnings(result: unknown) {
  if (isRecord(result))
    warn([result.warnings, result.warning].flat().filter((text) => typeof text === 'string'));
}

/**
 * Returns the JSON of the response, its text if it is no JSON, or null if it is empty. Call this
 * only with a URL that the server has supplied; `request` checks all other calls.
 */
export async function send(
  method: string,
  route: string,
  { query, body, signal, token, inProduction }: Options = {},
): Promise<unknown> {
  const headers = new Headers({ Accept: 'application/json, application/problem+json, */*' });
  if (ENVIRONMENT && !inProduction) {
    headers.set('Tutti-Environment', ENVIRONMENT);
    headers.set('Tutti-Names', 'plain');
  }
  if (method === 'GET') query = scopedQuery(route, query);
  if (token) headers.set('Authorization', `Bearer ${token}`);
  else if (method !== 'GET' && !account.get()) {
    // Headers hold bytes, so the name goes as its UTF-8.
    headers.set(
      'user',
      String.fromCharCode(...new TextEncoder().encode(userName.get() || 'anonymous')),
    );
  }
  if (method !== 'GET') {
    headers.set('Content-Type', typeof body === 'string' ? 'application/yaml' : 'application/json');
  }
  if (body instanceof Blob) headers.set('Content-Type', 'application/octet-stream');
  const sent =
    body === undefined || typeof body === 'string' || body instanceof Blob ? body : toJson(body);
  const response = await fetch(apiUrl(route, query), { method, headers, body: sent, signal }).catch(
    (error: unknown) => {
      throw signal?.aborted ? error : new ApiError(0, { detail: 'The server is not responding.' });
    },
  );
  const text = await response.text();
  const json = text && response.headers.get('Content-Type')?.includes('json');
  if (response.status === 401) signedOut.set(true);
  const result = json ? parseJson(text) : text || null;
  if (!response.ok) throw new ApiError(response.status, json ? (result as ErrorBody) : {});
  noteAge(Number(response.headers.get('Age')));
  if (isChange(method, route, query)) showWarnings(result);
  return result;
}

type Arguments<T> = object extends T ? [options?: T] : [options: T];

/** Sends a request. Its query, body and result have the types of the OpenAPI document. */
export function request<M extends Method, R extends Route<M>>(
  method: M,
  route: R,
  ...[options]: Arguments<NoInfer<Input<R, M>> & Pick<Options, 'signal' | 'token' | 'inProduction'>>
) {
  return send(method, route, options as Options) as Promise<Result<R, M>>;
}

/** Reads, and falls back to the node's own copies and partial lists while a shard has no leader. */
async function read(route: string, query?: Query, signal?: AbortSignal) {
  if (!lostSince.get() && !staleSince.get()) {
    try {
      return await send('GET', route, { query, signal });
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 503)) throw error;
    }
  }
  const partial = PARTIAL_LISTS.test(route) || undefined;
  return send('GET', route, { query: { ...query, stale: true, partial }, signal });
}

export const get = <R extends Route>(route: R, query?: NoInfer<QueryOf<R>>, signal?: AbortSignal) =>
  read(route, query as Query, signal) as Promise<Result<R>>;

/** A random UUID. `crypto.randomUUID` is missing on pages that come over plain HTTP. */
export const newRequestId = () =>
  'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () =>
    ((crypto.getRandomValues(new Uint8Array(1))[0] ?? 0) % 16).toString(16),
  );
