import type { CredentialUsers } from '../../api/types';
import { signalHref, workflowHref } from '../../lib/links';
import { projectHref } from '../../lib/scope';
import { credentialHref } from './CredentialTabs';

const SHOWN_MAX = 3;

const HREFS = {
  connection: (name: string) => credentialHref('/connections', name),
  environment: projectHref,
  sink: () => '/admin/sinks',
  source: signalHref,
  workflow: workflowHref,
};

export function UsedBy({
  users = [],
  incomplete,
  allHref,
}: Partial<CredentialUsers> & { allHref: string }) {
  const lines = users.map(({ kind, name }) => (
    <p key={`${kind} ${name}`}>
      <a href={HREFS[kind](name)}>
        {kind} {name}
      </a>
    </p>
  ));
  return (
    <td className="soft" data-label="Used by">
      {lines.slice(0, SHOWN_MAX)}
      {lines.length > SHOWN_MAX && (
        <details>
          <summary>{lines.length - SHOWN_MAX} more</summary>
          {lines.slice(SHOWN_MAX)}
        </details>
      )}
      {incomplete ? (
        <p>
          <a href={allHref}>Not all users are listed</a>
        </p>
      ) : (
        !users.length && 'None found'
      )}
    </td>
  );
}
