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
