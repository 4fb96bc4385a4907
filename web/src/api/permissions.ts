import { useQueries } from '@tanstack/react-query';
import { account } from './client';
import { apiQuery } from './queries';

export type Permission = [role: 'view' | 'run' | 'edit' | 'admin', scope: string];

/**
 * Says which of these permissions the user lacks. Returns nothing while that is unknown, because
 * the server checks each change anyway.
 */
export function useDenial(...permissions: (Permission | false)[]) {
  const isLimited = account.get()?.admin === false;
  const required = isLimited ? permissions.filter((each) => !!each) : [];
  const checks = useQueries({
    queries: required.map(([role, scope]) =>
      apiQuery<{ allowed: boolean }>('/grants/check', { query: { role, scope }, live: false }),
    ),
  });
  const missing = required.find((_, i) => checks[i]?.data?.allowed === false);
  return missing && `Requires the ${missing[0]} role on ${missing[1]}.`;
}
