import { pageHref } from '../../lib/links';

/** The list that has the connection or secret with this name. */
export const credentialHref = (list: '/connections' | '/secrets', name: string) =>
  pageHref(list, { prefix: name });

/** Connections and secrets are one section of the navigation. */
export function CredentialTabs({ current }: { current: 'Connections' | 'Secrets' }) {
  return (
    <nav className="tabs" aria-label="Parts">
      {['Connections', 'Secrets'].map((name) => (
        <a
          key={name}
          href={`/${name.toLowerCase()}`}
          aria-current={name === current ? 'page' : undefined}
        >
          {name}
        </a>
      ))}
    </nav>
  );
}
