import { useQuery } from '@tanstack/react-query';
import { readPages } from './pages';

const useAll = <R extends '/projects' | '/environments'>(route: R) =>
  useQuery({
    queryKey: [route, 'all'],
    queryFn: ({ signal }) =>
      readPages(route, {} as never, { requests: 25, elements: 5000, signal }),
    staleTime: 15_000,
  });

/** The first 5,000 that the user can view. */
export const useProjects = () => useAll('/projects');
export const useEnvironments = () => useAll('/environments');
