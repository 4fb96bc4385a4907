import type { Query } from './links';

const OPTIONS: Record<string, string> = { q: 'match', id_prefix: 'id-prefix' };

/** The filters of a list as options of `tutti`. */
export const filterFlags = (filter: Query) =>
  Object.entries(filter).flatMap(([name, values]) =>
    [values].flat().flatMap((value) => {
      const option = `--${OPTIONS[name] ?? name}`;
      return value === true ? [option] : value ? [option, String(value)] : [];
    }),
  );

/** A stored ID without the prefix of the selected environment. */
export const plainId = (id: string, env?: string) => (env ? id.replace(/^env--[^.]+\./, '') : id);
