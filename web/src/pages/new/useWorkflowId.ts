import { useAllowed, useOwnGrants } from '../../api/permissions';
import { useDebounced } from '../../lib/hooks';

/** Adds the prefix of the user's team to an ID that the user could not create otherwise. */
export function useWorkflowId(id: string) {
  const prefixes = (useOwnGrants(true) ?? [])
    .filter(
      ({ role, scope }) => ['edit', 'admin'].includes(role) && /^(namespace|project):/.test(scope),
    )
    .map(({ scope }) => scope.replace(/^namespace:/, '').replace(/^project:(.*)/, '$1.'));
  const isAllowed = useAllowed(['edit', `workflow:${useDebounced(id)}`]);
  return isAllowed || prefixes.some((prefix) => id.startsWith(prefix))
    ? id
    : (prefixes[0] ?? '') + id;
}
