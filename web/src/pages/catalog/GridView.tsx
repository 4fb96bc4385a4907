import { useVirtualizer } from '@tanstack/react-virtual';
import {
  useEffect,
  useId,
  useRef,
  type CSSProperties,
  type KeyboardEvent,
  type MouseEvent,
} from 'react';
import {
  rowLabel,
  selectAll,
  STATES,
  withRange,
  type Cell,
  type Grid,
  type Line,
  type Selection,
} from './grid';

const LINE_HEIGHT = 28;

interface Props {
  grid: Grid;
  lines: Line[];
  active: Cell;
  selection: Selection;
  onChange: (active: Cell, selection: Selection) => void;
}

/** Has elements only for the lines in sight. */
export function GridView({ grid, lines, active, selection, onChange }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const activeId = useId();
  // Events can arrive faster than renders.
  const gesture = useRef<{ from: Cell; to: Cell; base: Selection; adds: boolean }>(undefined);
  const isDragging = useRef(false);
  const virtualizer = useVirtualizer({
    count: lines.length,
    getScrollElement: () => box.current,
    estimateSize: () => LINE_HEIGHT,
    overscan: 4,
    useFlushSync: false,
  });
  const items = virtualizer.getVirtualItems();
  const lineOf = ({ value, row }: Cell) =>
    lines.findIndex(
      (line) => line.row === row && line.slots.some(({ column }) => column.value === value),
    );

  const firstSlot = lines.reduce(
    (least, { slots }) => Math.min(least, slots[0]?.slot ?? 0),
    Infinity,
  );
  const hasItems = items.length > 0;
  // A narrow window shows only a part of each line.
  useEffect(() => {
    const cell = document.getElementById(activeId);
    if (!cell || !box.current || isDragging.current) return;
    const { left, width } = box.current.getBoundingClientRect();
    box.current.scrollLeft += cell.getBoundingClientRect().left - left - width * 0.6;
  }, [activeId, active.value, hasItems]);

  function select(to: Cell, extend: boolean, toggle = false) {
    const { from, base, adds } =
      extend && gesture.current && selection.size
        ? gesture.current
        : {
            from: extend ? (gesture.current?.to ?? active) : to,
            base: toggle ? selection : new Map<string, Set<number>>(),
            adds: !(toggle && selection.get(to.value)?.has(to.row)),
          };
    gesture.current = { from, to, base, adds };
    onChange(to, withRange(grid, base, from, to, adds));
  }

  function neighborOf(cell: Cell, key: string): Cell | undefined {
    if (key === 'ArrowLeft' || key === 'ArrowRight') {
      const column =
        grid.columns[
          grid.columns.findIndex(({ value }) => value === cell.value) +
            (key === 'ArrowLeft' ? 1 : -1)
        ];
      return column && { value: column.value, row: cell.row };
    }
    const at = lineOf(cell);
    const own = lines[at]?.slots.find(({ column }) => column.value === cell.value)?.slot ?? 0;
    const line = lines[at + (key === 'ArrowDown' ? 1 : -1)];
    const next = line?.slots.find(({ slot }) => slot >= own) ?? line?.slots.at(-1);
    return line && next && { value: next.column.value, row: line.row };
  }

  function onKeyDown(event: KeyboardEvent) {
    const { key, shiftKey } = event;
    const cell = gesture.current?.to ?? active;
    const keeps = event.ctrlKey || event.metaKey;
    if (key === ' ') select(cell, false, true);
    else if (key === 'a' && keeps) onChange(cell, selectAll(grid));
    else if (key === 'Escape' && selection.size) onChange(cell, new Map());
    else if (key.startsWith('Arrow') && !event.altKey) {
      const next = neighborOf(cell, key) ?? cell;
      if (keeps) {
        gesture.current = { from: next, to: next, base: selection, adds: true };
        onChange(next, selection);
      } else select(next, shiftKey);
      virtualizer.scrollToIndex(lineOf(next));
    } else return;
    event.preventDefault();
    event.stopPropagation();
  }

  function onMouseDown(cell: Cell, event: MouseEvent) {
    if (event.button !== 0) return;
    isDragging.current = true;
    addEventListener('mouseup', () => (isDragging.current = false), { once: true });
    select(cell, event.shiftKey, event.ctrlKey || event.metaKey);
  }

  function renderLine({ band, row, slots }: Line, index: number) {
    const label = rowLabel(grid, row);
    return (
      <div
        key={index}
        role="row"
        aria-rowindex={index + 1}
        className={label && index && lines[index - 1]?.slots !== slots ? 'band' : undefined}
      >
        <div role="rowheader" className="cut" title={label}>
          <span className="dim">{band || (!label && 'Values')}</span> {label}
        </div>
        {slots.map(({ column: { value, date = value, states, check_failed }, slot, text }) => {
          const { kind, word } = STATES[states.charAt(row)] ?? {};
          const name = `${[date, label].join(' ').trim()}: ${word}${check_failed ? `, failed check${label && ` in ${date}`}` : ''}`;
          return (
            <div
              key={value}
              id={value === active.value && row === active.row ? activeId : undefined}
              role="gridcell"
              className={`part is-${kind} ${check_failed ? 'has-failed-check' : ''}`}
              style={{ gridColumn: slot - firstSlot + 2 }}
              title={name}
              aria-label={name}
              aria-selected={!!selection.get(value)?.has(row)}
              onMouseDown={(event) => onMouseDown({ value, row }, event)}
              onMouseEnter={() => isDragging.current && select({ value, row }, true)}
            >
              {text}
            </div>
          );
        })}
      </div>
    );
  }

  const activeLine = lineOf(active);
  const slotCount = lines.reduce(
    (most, { slots }) => Math.max(most, (slots.at(-1)?.slot ?? 0) + 1),
    1,
  );
  return (
    <div
      ref={box}
      className="parts"
      role="grid"
      tabIndex={0}
      aria-label="States of the partitions"
      aria-multiselectable
      aria-rowcount={lines.length}
      aria-activedescendant={items.some(({ index }) => index === activeLine) ? activeId : undefined}
      style={
        {
          '--slots': slotCount - firstSlot,
          '--slot-max': lines[0]?.band ? '40px' : '120px',
        } as CSSProperties
      }
      onKeyDown={onKeyDown}
    >
      <div
        role="rowgroup"
        style={{ height: lines.length * LINE_HEIGHT, paddingTop: items[0]?.start }}
      >
        {items.map(({ index }) => renderLine(lines[index] as Line, index))}
      </div>
    </div>
  );
}
