import { useState } from 'react';

/** The rows of `held` in their order, each in its newest form, and how many others have come. */
export function holdRows<T>(held: T[], rows: T[], keyOf: (row: T) => string) {
  const fresh = new Map(rows.map((row) => [keyOf(row), row]));
  const shown = held.map((row) => ({
    row: fresh.get(keyOf(row)) ?? row,
    key: keyOf(row),
    gone: !fresh.has(keyOf(row)),
  }));
  return { shown, added: rows.length - shown.filter(({ gone }) => !gone).length };
}

/** Keeps rows in place while the mouse is over `area`. `notice` announces new ones meanwhile. */
export function useSteadyRows<T>(rows: T[], keyOf: (row: T) => string) {
  const [held, setHeld] = useState<T[]>();
  const { shown, added } = holdRows(held?.length ? held : rows, rows, keyOf);
  const release = () => setHeld(undefined);
  return {
    shown,
    area: {
      onPointerMove: ({ pointerType }: { pointerType: string }) => {
        if (pointerType === 'mouse' && !held?.length) setHeld(rows);
      },
      onPointerLeave: release,
      onKeyDown: release,
    },
    notice: added > 0 && (
      <button className="btn small" onClick={() => setHeld(rows)}>
        Show {added} new
      </button>
    ),
  };
}
