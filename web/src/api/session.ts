import { failure } from '../lib/feedback';
import { userName } from '../lib/settings';
import { account, request } from './client';
import { useAllowed } from './permissions';

export async function learnCaller() {
  const caller = await request('GET', '/whoami');
  if (caller.method !== 'none') {
    account.set(caller);
    userName.set(caller.user);
  }
  return caller;
}

// Both load the page again, so that nothing of another user stays in its memory.

/** Exchanges a token for a cookie that scripts cannot read. */
export async function signIn(token: string) {
  if (!/^[!-~]+$/.test(token))
    throw new Error('A token must contain only ASCII characters, without spaces.');
  await request('POST', '/session', { token });
  location.reload();
}

export function signOut() {
  request('DELETE', '/session').then(
    () => {
      try {
        sessionStorage.clear();
      } finally {
        location.reload();
      }
    },
    (error: unknown) => failure.set({ error, retry: signOut }),
  );
}

/** For what a page shows by the way. */
export const useMayView = (scope: 'cluster' | 'metrics') => !!useAllowed(['view', scope]);
