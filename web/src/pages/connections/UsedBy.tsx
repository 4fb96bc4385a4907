import type { CredentialUsers } from '../../api/types';
import { queryString, signalHref, workflowHref } from '../../lib/links';

const SHOWN_MAX = 3;

const HREFS = {
  connection: (prefix: string) => `/connections${queryString({ prefix })}`,
  sink: () => '/admin/sinks',
  source: signalHref,
  workflow: workflowHref,
};

export function UsedBy({ users = [], incomplete }: Partial<CredentialUsers>) {
  const lines = users.map(({ kind, name }) => (
    <p key={`${kind} ${name}`}>
      <a href={HREFS[kind](name)}>
        {kind} {name}
      </a>
    </p>
  ));
  return (
    <td className="soft">
      {lines.slice(0, SHOWN_MAX)}
      {lines.length > SHOWN_MAX && (
        <details>
          <summary>{lines.length - SHOWN_MAX} more</summary>
          {lines.slice(SHOWN_MAX)}
        </details>
      )}
      {incomplete ? <p>Not all users are listed</p> : !users.length && 'None found'}
    </td>
  );
}
