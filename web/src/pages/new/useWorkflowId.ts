import { useAllowed, useOwnGrants } from '../../api/permissions';
import { useDebounced } from '../../lib/hooks';
import { SCOPE } from '../../lib/scope';

/** Adds the prefix of the selected project, or that of the user's team if the ID needs one. */
export function useWorkflowId(id: string) {
  const prefixes = (useOwnGrants(true) ?? [])
    .filter(
      ({ role, scope }) => ['edit', 'admin'].includes(role) && /^(namespace|project):/.test(scope),
    )
    .map(({ scope }) => scope.replace(/^namespace:/, '').replace(/^project:(.*)/, '$1.'));
  const isAllowed = useAllowed(['edit', `workflow:${useDebounced(id)}`]);
  if (SCOPE.project) return id.startsWith(`${SCOPE.project}.`) ? id : `${SCOPE.project}.${id}`;
  return isAllowed || prefixes.some((prefix) => id.startsWith(prefix))
    ? id
    : (prefixes[0] ?? '') + id;
}
