import { scopedFilter } from '../api/scoping';
import type { Query } from './links';

const OPTIONS: Record<string, string> = { q: 'match', id_prefix: 'id-prefix' };

/** The filters of a list, with those of the scope, as options of `tutti`. */
export const filterFlags = (filter: Query) =>
  Object.entries(scopedFilter(filter)).flatMap(([name, values]) =>
    [values].flat().flatMap((value) => {
      const option = `--${OPTIONS[name] ?? name}`;
      return value === true ? [option] : value ? [option, String(value)] : [];
    }),
  );

/** A stored ID without the prefix of the selected environment. */
export const plainId = (id: string, env?: string) => (env ? id.replace(/^env--[^.]+\./, '') : id);

/** `sales@pr-42` for `env--sales--pr-42.db`, and nothing for a name of production. */
export const environmentOf = (name: string) =>
  /^env--([^./]+)\./.exec(name)?.[1]?.replace('--', '@');
