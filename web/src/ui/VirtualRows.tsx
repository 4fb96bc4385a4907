import { useVirtualizer } from '@tanstack/react-virtual';
import { useEffect, useRef, type ComponentProps, type ReactNode } from 'react';

interface Props<T> extends Omit<ComponentProps<'div'>, 'children'> {
  rows: T[];
  rowHeight: number;
  /** The index of a row to scroll to. */
  reveal?: number;
  children: (row: T, index: number) => ReactNode;
}

/** A scrolling list that has elements only for the rows in sight and some around them. */
export function VirtualRows<T>({
  rows,
  rowHeight,
  reveal = -1,
  children,
  className = '',
  ...rest
}: Props<T>) {
  const ref = useRef<HTMLDivElement>(null);
  const items = useVirtualizer({
    count: rows.length,
    getScrollElement: () => ref.current,
    estimateSize: () => rowHeight,
    overscan: 30,
    useFlushSync: false,
  }).getVirtualItems();
  useEffect(() => {
    const box = ref.current;
    if (reveal < 0 || !box) return;
    const scroll = () => box.scrollTo({ top: reveal * rowHeight - box.clientHeight / 2 });
    scroll();
    // The list shrinks when a panel beside it finishes loading.
    const observer = new ResizeObserver(scroll);
    observer.observe(box, { box: 'border-box' });
    return () => observer.disconnect();
  }, [reveal, rowHeight]);
  return (
    <div ref={ref} className={`scroll ${className}`} {...rest}>
      <div style={{ height: rows.length * rowHeight, paddingTop: items[0]?.start }}>
        {items.map(({ index }) => children(rows[index] as T, index))}
      </div>
    </div>
  );
}
