import { useQuery } from '@tanstack/react-query';
import { useLocation } from '@tanstack/react-router';
import { readPages } from '../api/pages';
import { selectedEnvironment } from '../lib/environment';
import { selectEnvironment, useUrlQuery } from '../lib/url';

const useEnvironments = () =>
  useQuery({
    queryKey: ['/environments', 'all'],
    queryFn: ({ signal }) =>
      readPages('/environments', {}, { requests: 25, elements: 5000, signal }),
    staleTime: 15_000,
  }).data?.elements ?? [];

/** The selected environment, or that of the object on the page. */
export const useCurrentEnvironment = () =>
  useLocation({ select: ({ href }) => selectedEnvironment(href) || undefined });

/** The query that restricts a list to the selected environment, or to production. */
export function useEnvironmentFilter() {
  const { env } = useUrlQuery();
  // Only an unfiltered list of workflows has a total, so the filter is sent only if it has an effect.
  const hasEnvironments = useEnvironments().length > 0;
  return { env, production: (hasEnvironments && !env) || undefined };
}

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
        selectEnvironment(event.target.value, { after: '', prefix: '', workflow: '' })
      }
    >
      <option value="">Production</option>
      {[...names].map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}
