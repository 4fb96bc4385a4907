import { Fragment, useEffect, useRef, type ReactNode } from 'react';
import { listsIncomplete, lostSince, staleSince } from '../api/client';
import { changesWhilePaused } from '../api/live';
import { paused } from '../api/queries';
import { useCommands } from '../lib/commands';
import { copy } from '../lib/feedback';
import { duration, plural } from '../lib/format';
import { useNow } from '../lib/hooks';
import type { Crumb } from '../lib/links';
import { toggleTheme } from '../lib/settings';
import { useStore } from '../lib/store';
import { Icon } from './Icon';
import { paletteOpen } from './Palette';

interface Props {
  crumbs: Crumb[];
  /** This view as a command. */
  cli: string;
  className?: string;
  live?: boolean;
  children: ReactNode;
}

/** The bar on top and the content below it. Each page renders one, with one `h1` in it. */
export function Page({ crumbs, cli, className = '', live = true, children }: Props) {
  const content = useRef<HTMLDivElement>(null);
  const title = crumbs.map(({ label }) => label).join('/');
  useEffect(() => {
    document.title = `${title} · Tutti`;
    // The link that led here is gone, and Tab should go on in the new page.
    if (document.activeElement === document.body) content.current?.focus();
  }, [title]);
  useCommands([{ label: 'Copy as CLI', run: () => void copy(cli) }]);
  return (
    <>
      <header className="top">
        <nav aria-label="Where">
          {crumbs.map(({ label, href }, i) =>
            i === crumbs.length - 1 ? (
              <b key={i} className="cut">
                {label}
              </b>
            ) : (
              <Fragment key={i}>
                <a className="cut" href={href}>
                  {label}
                </a>
                /
              </Fragment>
            ),
          )}
        </nav>
        <div className="tools">
          {live && <LiveSwitch />}
          <button className="btn quiet small" title={cli} onClick={() => void copy(cli)}>
            Copy as CLI
          </button>
          <button
            className="btn quiet small"
            aria-label="Light or dark theme"
            onClick={toggleTheme}
          >
            <Icon name="sun" />
          </button>
          <button className="btn small jump" onClick={() => paletteOpen.set(true)}>
            Jump to… <kbd>{navigator.userAgent.includes('Mac') ? '⌘K' : 'Ctrl K'}</kbd>
          </button>
        </div>
      </header>
      <OldData />
      <div ref={content} id="content" className={`page ${className}`} tabIndex={-1}>
        {children}
      </div>
    </>
  );
}

function LiveSwitch() {
  const isPaused = useStore(paused);
  const changes = useStore(changesWhilePaused);
  const label = `${isPaused ? 'Resume' : 'Pause'} live updates`;
  const run = () => paused.set(!isPaused);
  useCommands([{ label, key: 'p', run }]);
  return (
    <button
      className="btn quiet small live"
      aria-pressed={isPaused}
      title={`${label} (p)`}
      onClick={run}
    >
      {isPaused ? 'Paused' : 'Live'}
      {isPaused && changes > 0 && `, ${plural(changes, 'change')}`}
    </button>
  );
}

function OldData() {
  const lost = useStore(lostSince);
  const since = useStore(staleSince) ?? lost;
  const now = useNow(!!since && 1000);
  const incomplete = useStore(listsIncomplete);
  if (incomplete) {
    return (
      <p className="old-data">
        <b role="status">Part of the cluster is not responding.</b> Lists and counts are incomplete.
      </p>
    );
  }
  if (!since || now - since < 2500) return null;
  return (
    <p className="old-data">
      <b role="status">
        {lost ? 'Live updates are disconnected.' : 'Part of the cluster is not responding.'}
      </b>{' '}
      What you see may be {duration(now - since)} old. Reconnecting.
    </p>
  );
}
