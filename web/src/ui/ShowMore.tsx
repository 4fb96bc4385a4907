import { useState } from 'react';
import { count } from '../lib/format';

const STEP = 200;

/** How many items of a long list are rendered. */
export function useLimit(initial: number) {
  const [value, setValue] = useState(initial);
  return { value, raise: () => setValue(value + STEP) };
}

export function ShowMore({ limit, total }: { limit: ReturnType<typeof useLimit>; total: number }) {
  if (total <= limit.value) return null;
  return (
    <div className="row pad">
      <button type="button" className="btn small" onClick={limit.raise}>
        Show more
      </button>
      <span className="note">
        {count(limit.value)} of {count(total)} shown
      </span>
    </div>
  );
}
