import { useQueries } from '@tanstack/react-query';
import { account } from './client';
import { apiQuery, useApi } from './queries';
import type { Role } from './types';

export type Permission = [role: Role, scope: string];

/** The grants of a user who is no administrator. Undefined for others, and while it is unknown. */
export function useOwnGrants(enabled: boolean) {
  const me = account.get();
  const { data } = useApi(enabled && me?.admin === false && '/grants', {
    live: false,
  });
  if (!enabled || !me || !data || data.page_info.has_next_page) return undefined;
  const subjects = ['everyone', `user:${me.user}`, ...me.groups.map((name) => `group:${name}`)];
  return data.elements.filter(({ subject }) => subjects.includes(subject));
}

/** Undefined while it is unknown. Checking before a read keeps denials out of the audit log. */
export function useAllowed(permission?: Permission) {
  const isLimited = !!permission && account.get()?.admin === false;
  const { data, isError } = useApi(isLimited && '/grants/check', {
    query: permission && { role: permission[0], scope: permission[1] },
    live: false,
  });
  return !isLimited || (data?.allowed ?? (isError || undefined));
}

/**
 * Says which of these permissions the user lacks. Returns nothing while that is unknown, because
 * the server checks each change anyway.
 */
export function useDenial(...permissions: (Permission | false)[]) {
  const isLimited = account.get()?.admin === false;
  const required = isLimited ? permissions.filter((each) => !!each) : [];
  const checks = useQueries({
    queries: required.map(([role, scope]) =>
      apiQuery('/grants/check', { query: { role, scope }, live: false }),
    ),
  });
  const missing = required.find((_, i) => checks[i]?.data?.allowed === false);
  const namespaces = useOwnGrants(missing?.[0] === 'edit' && missing[1].startsWith('workflow:'))
    ?.filter(({ role, scope }) => ['edit', 'admin'].includes(role) && /^namespace:/.test(scope))
    .map(({ scope }) => `"${scope.replace('namespace:', '')}"`);
  const hint = namespaces?.length
    ? ` You can edit workflows whose IDs start with ${namespaces.join(' or ')}.`
    : '';
  return missing && `Requires the ${missing[0]} role on ${missing[1]}.${hint}`;
}
