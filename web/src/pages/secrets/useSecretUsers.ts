import { useQuery } from '@tanstack/react-query';
import { get } from '../../api/client';
import type { Connection } from '../../api/types';
import { isRecord } from '../../lib/json';

const PAGES_MAX = 10;

function secretsIn(value: unknown): string[] {
  if (!isRecord(value)) return Array.isArray(value) ? value.flatMap(secretsIn) : [];
  return typeof value.secret === 'string'
    ? [value.secret]
    : Object.values(value).flatMap(secretsIn);
}

async function readConnections() {
  const connections: Connection[] = [];
  let cursor: string | undefined;
  for (let i = 0; i < PAGES_MAX; i++) {
    const { elements, page_info } = await get('/connections', { first: 100, cursor });
    connections.push(...elements);
    if (!page_info.has_next_page) return { connections, isComplete: true };
    cursor = page_info.end_cursor ?? undefined;
  }
  return { connections, isComplete: false };
}

/** Finds the connections that refer to a secret, among those that the user can view. */
export function useSecretUsers() {
  const { data } = useQuery({ queryKey: ['secret users'], queryFn: readConnections });
  const usersOf = (secret: string) =>
    (data?.connections ?? [])
      .filter(({ options }) => secretsIn(Object.values(options)).includes(secret))
      .map(({ name }) => name);
  return { usersOf, isComplete: !!data?.isComplete };
}
