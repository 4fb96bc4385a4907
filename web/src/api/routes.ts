import { storedName } from '../lib/scope';
import type { Paged, paths, RunRef } from './types';

/**
 * Encodes a value for a route. Its type is the placeholder of the generated routes, so that the
 * type check finds the operation of `/tokens/${segment(id)}`, and rejects `/tokens/${id}`.
 */
export const segment = (value: string | number) => encodeURIComponent(value) as '{}';

type InstanceRef = Omit<RunRef, 'workflow_run_id'>;

/** Has the stored ID, because downloads and event streams cannot send the header of the environment. */
export const workflowPath = (id: string) => `/workflows/${segment(storedName(id))}` as const;
export const versionPath = (id: string, version: string | number) =>
  `${workflowPath(id)}/versions/${segment(version)}` as const;
export const instancePath = (run: InstanceRef) =>
  `${workflowPath(run.workflow_id)}/instances/${segment(run.workflow_instance_id)}` as const;
export const runPath = (run: InstanceRef & { workflow_run_id: number | 'latest' }) =>
  `${instancePath(run)}/runs/${segment(run.workflow_run_id)}` as const;
export const stepPath = (run: Parameters<typeof runPath>[0], step: string) =>
  `${runPath(run)}/steps/${segment(step)}` as const;
export const attemptPath = (run: RunRef, step: string, attempt: string | number) =>
  `${stepPath(run, step)}/attempts/${segment(attempt)}` as const;
/** The step in the latest run that has it. */
export const latestStepPath = (run: InstanceRef, step: string) =>
  `${instancePath(run)}/steps/${segment(step)}` as const;

export type RunPath = ReturnType<typeof runPath>;
export type StepPath = ReturnType<typeof stepPath>;
export type AttemptPath = ReturnType<typeof attemptPath>;

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

/** The routes that accept a method. */
export type Route<M extends Method = 'GET'> = {
  [R in keyof paths]: paths[R][Lowercase<M>] extends object ? R : never;
}[keyof paths];

type Operation<R extends keyof paths, M extends Method> = paths[R][Lowercase<M>];
type Content<T> = T extends { content: infer Media } ? Media[keyof Media] : null;
/** Two routes return a page only if the request has `first`, which the UI always sends. */
type PageIfAny<T> = [Extract<T, Paged<unknown>>] extends [never] ? T : Extract<T, Paged<unknown>>;
type ResponseOf<T> = T extends { responses: infer All } ? Content<All[keyof All]> : never;

/** Empty values are left out. A number can be the string that the page's own URL has for it. */
type QueryValue<T> = T | '' | null | (number extends T ? string : never);
type QueryParams<T> = T extends { parameters: { query?: infer Params } }
  ? [Params] extends [undefined]
    ? Record<string, never>
    : { [Name in keyof Params]: QueryValue<Params[Name]> }
  : never;

/** An integer has 64 bits, so it can be a bigint. */
type Json<T> = T extends number
  ? T | bigint
  : T extends object
    ? { [K in keyof T]: Json<T[K]> }
    : T;
type Bodies<Media> = {
  [Type in keyof Media]: Type extends 'application/octet-stream' ? Blob : Json<Media[Type]>;
}[keyof Media];
type BodyOption<T> = T extends { requestBody: { content: infer Media } }
  ? { body: Bodies<Media> }
  : T extends { requestBody?: { content: infer Media } }
    ? { body?: Bodies<Media> }
    : never;
type QueryOption<T> = T extends { parameters: { query: object } }
  ? { query: QueryParams<T> }
  : { query?: QueryParams<T> };

export type Result<R extends keyof paths, M extends Method = 'GET'> = PageIfAny<
  ResponseOf<Operation<R, M>>
>;
export type QueryOf<R extends keyof paths, M extends Method = 'GET'> = QueryParams<Operation<R, M>>;
export type Input<R extends keyof paths, M extends Method> = QueryOption<Operation<R, M>> &
  BodyOption<Operation<R, M>>;

/** The routes that always return a page of a list. */
export type PagedRoute = {
  [R in Route]: ResponseOf<Operation<R, 'GET'>> extends Paged<unknown> ? R : never;
}[Route];
