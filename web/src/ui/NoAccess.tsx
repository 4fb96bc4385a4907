import { account } from '../api/client';
import { useOwnGrants } from '../api/permissions';
import { useApi } from '../api/queries';

/** Explains the empty lists of a user who has neither a role nor a workflow. */
export function NoAccess() {
  const hasNoGrant = useOwnGrants(true)?.length === 0;
  const workflows = useApi(hasNoGrant && '/workflows', {
    query: { first: 1 },
    live: false,
  }).data;
  if (!hasNoGrant || workflows?.elements.length !== 0 || workflows.page_info.has_next_page)
    return null;
  return (
    <p className="why" role="status">
      <span>
        <b>You have no access yet,</b> so workflows and their failures are hidden. Ask an
        administrator to grant a role to {account.get()?.user}.
      </span>
    </p>
  );
}
