// The API lists the users of one object, so those of a project take a request for each of its objects.
import { get } from '../../api/client';
import { readPages } from '../../api/pages';
import type { Use } from '../../api/types';
import { SCOPE } from '../../lib/scope';
import { PROJECT_OWNER } from './project';

export type OwnObject = Pick<Use, 'kind' | 'name'>;

const isOwnName = (name: string) => /^([^./]+)[./]/.exec(name)?.[1] === SCOPE.project;

/** Those that other teams use most often come first. */
export async function listOwnObjects(signal: AbortSignal) {
  const limits = { requests: 25, elements: 5000, signal };
  const pages = await Promise.all([
    get('/job-templates', { version: 'default', first: 200 }, signal),
    readPages('/signal-names', { q: SCOPE.project }, limits),
    readPages('/connections', { prefix: SCOPE.project }, limits),
    readPages('/secrets', { prefix: SCOPE.project }, limits),
    readPages('/workflows', { runs: 0 }, limits),
  ]);
  const [templates, signals, connections, secrets, workflows] = pages;
  const own = (kind: Use['kind'], all: { name: string }[]) =>
    [...new Set(all.map(({ name }) => name))].filter(isOwnName).map((name) => ({ kind, name }));
  const objects: OwnObject[] = [
    ...own(
      'template',
      templates.elements.map(({ definition }) => ({ name: definition.job_type })),
    ),
    ...own('signal', signals.elements),
    ...own('connection', connections.elements),
    ...own('secret', secrets.elements),
    ...workflows.elements.map(({ workflow_id }) => ({
      kind: 'workflow' as const,
      name: workflow_id,
    })),
  ];
  return { objects, isComplete: !pages.some(({ page_info }) => page_info.has_next_page) };
}

/** The active users of an object outside the project and its environments. */
export async function dependentsOf(object: OwnObject, signal: AbortSignal) {
  const page = await get('/usages', { ...object, first: 200 }, signal);
  const isOutside = (owner?: string) => owner?.split('@')[0] !== PROJECT_OWNER;
  const workflows = page.elements.filter(({ owner, inactive }) => !inactive && isOutside(owner));
  const others = (page.others ?? []).filter(
    ({ name, owner }) => isOutside(owner) && !isOwnName(name.replace('@', '.')),
  );
  const hasMore = !!page.restricted_count || page.page_info.has_next_page;
  return workflows.length || others.length || hasMore
    ? [{ ...object, workflows, others, hasMore }]
    : [];
}
