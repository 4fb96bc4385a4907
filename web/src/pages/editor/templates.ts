import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { get, path } from '../../api/client';
import { useApi } from '../../api/queries';
import type { Paged, Params } from '../../api/types';
import { isFixed } from '../../lib/params';
import { builtInTemplates, SCHEMA_ROUTE, type TypeCatalog } from './stepTypes';

export interface Template {
  job_type: string;
  description?: string;
  params?: Params;
  inherit_from?: Record<string, string>;
}

const named = (templates: Template[], name: string) =>
  templates.find(({ job_type }) => job_type === name);

export function useTemplates() {
  const builtIn = builtInTemplates(useApi<TypeCatalog>(SCHEMA_ROUTE, { live: false }).data);
  const query = useInfiniteQuery({
    queryKey: ['templates'],
    queryFn: ({ pageParam }) =>
      get<Paged<{ definition: Template }>>('/job-templates', {
        version: 'default',
        first: 100,
        cursor: pageParam,
      }),
    initialPageParam: '',
    getNextPageParam: ({ page_info }) => (page_info.has_next_page ? page_info.end_cursor : null),
    meta: { live: false },
  });
  const stored =
    query.data?.pages.flatMap(({ elements }) => elements.map((each) => each.definition)) ?? [];
  return {
    query,
    stored,
    all: [...builtIn, ...stored.filter(({ job_type }) => !named(builtIn, job_type))],
  };
}

async function inheritedParams(name: string, version: string, known: Map<string, Params>) {
  const key = `${name}@${version}`;
  if (known.has(key)) return known.get(key) ?? {};
  const params: Params = {};
  known.set(key, params);
  const { definition } = await get<{ definition: Template }>(path`/job-templates/${name}`, {
    version,
  });
  for (const parent of Object.entries(definition.inherit_from ?? {}))
    Object.assign(params, await inheritedParams(...parent, known));
  return Object.assign(params, definition.params);
}

/** The params of a template and its ancestors that a step may set. */
export const useTemplateParams = (name: string) =>
  useQuery({
    queryKey: ['template', name],
    queryFn: async (): Promise<Params> => {
      const builtIn = builtInTemplates(await get<TypeCatalog>(SCHEMA_ROUTE));
      const all =
        named(builtIn, name)?.params ?? (await inheritedParams(name, 'default', new Map()));
      return Object.fromEntries(
        Object.entries(all).filter(
          ([, param]) => !isFixed(param) && param.internal_mode !== 'RESERVED',
        ),
      );
    },
    meta: { live: false },
  });
