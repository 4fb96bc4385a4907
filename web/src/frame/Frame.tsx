import { Outlet } from '@tanstack/react-router';
import { useLayoutEffect } from 'react';
import { useLiveUpdates } from '../api/live';
import { handleKey } from '../lib/commands';
import { timeZone } from '../lib/settings';
import { useStore } from '../lib/store';
import { followLink, LINK_EVENTS } from '../lib/url';
import { Account } from './Account';
import { Feedback } from './Feedback';
import { Palette, paletteOpen } from './Palette';
import { Sidebar } from './Sidebar';

/** What stays while pages come and go. */
export function Frame() {
  const zone = useStore(timeZone);
  const searching = useStore(paletteOpen);
  useLiveUpdates();
  useLayoutEffect(() => {
    const listening = new AbortController();
    const { signal } = listening;
    for (const type of LINK_EVENTS) addEventListener(type, followLink, { signal });
    addEventListener('keydown', (event) => handleKey(event, () => paletteOpen.set(true)), {
      signal,
    });
    return () => listening.abort();
  }, []);
  return (
    <>
      <Sidebar />
      <main key={zone}>
        <Outlet />
      </main>
      {searching && <Palette />}
      <Account />
      <Feedback />
    </>
  );
}
