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
