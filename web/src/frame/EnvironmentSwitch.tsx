import { useApi } from '../api/queries';
import { setQuery, useUrlQuery } from '../lib/url';

const useEnvironments = () =>
  useApi('/environments', { query: { first: 200 }, live: false, freshMs: 15_000 }).data?.elements ??
  [];

/** The query that restricts a list to the selected environment, or to production. */
export function useEnvironmentFilter() {
  const { env } = useUrlQuery();
  // Only an unfiltered list of workflows has a total, so the filter is sent only if it has an effect.
  const hasEnvironments = useEnvironments().length > 0;
  return { env, production: (hasEnvironments && !env) || undefined };
}

/**
 * Selects what a list shows. Its links have the stored IDs, so no other page depends on the
 * selection, and no change can reach another environment than the one that its page names.
 */
export function EnvironmentSwitch() {
  const { env = '' } = useUrlQuery();
  const names = new Set([...useEnvironments().map(({ name }) => name), env].filter(Boolean));
  if (!names.size) return null;
  return (
    <select
      className={`field environment ${env && 'selected'}`}
      aria-label="Environment"
      value={env}
      onChange={(event) =>
        setQuery({ env: event.target.value, after: '', prefix: '', workflow: '' })
      }
    >
      <option value="">Production</option>
      {[...names].map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}
