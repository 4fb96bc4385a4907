import { useState, type KeyboardEvent } from 'react';
import { createStore } from '../lib/store';
import { Dialog } from '../ui/Dialog';
import { Glyph } from '../ui/status';
import { usePaletteItems, type Item } from './paletteItems';

export const paletteOpen = createStore(false);
const close = () => paletteOpen.set(false);
const reveal = (element: HTMLElement | null) => void element?.scrollIntoView({ block: 'nearest' });

function choose(item?: Item) {
  if (!item) return;
  close();
  // The dialog gives the focus back first, because the command may move it.
  setTimeout(item.run);
}

export function Palette() {
  const [text, setText] = useState('');
  const [cursor, setCursor] = useState(0);
  const items = usePaletteItems(text.trim());
  const at = Math.min(cursor, items.length - 1);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === 'ArrowDown') setCursor(at + 1);
    else if (event.key === 'ArrowUp') setCursor(Math.max(0, at - 1));
    else if (event.key === 'Enter') choose(items[at]);
    else return;
    event.preventDefault();
  };
  return (
    <Dialog className="k" isDismissible label="Command palette" onClose={close}>
      <input
        role="combobox"
        aria-label="Search"
        aria-expanded={at >= 0}
        aria-controls="palette"
        aria-activedescendant={at >= 0 ? `palette-${at}` : undefined}
        placeholder="Workflow, run, iteration or command"
        value={text}
        onKeyDown={onKeyDown}
        onChange={(event) => {
          setText(event.target.value);
          setCursor(0);
        }}
      />
      <ul id="palette" role="listbox" aria-label="Results" hidden={at < 0}>
        {items.map((item, i) => (
          <li
            key={i}
            id={`palette-${i}`}
            ref={i === at ? reveal : undefined}
            role="option"
            aria-selected={i === at}
            onClick={() => choose(item)}
          >
            {item.status && <Glyph status={item.status} />}
            <span className="cut">{item.label}</span>
            <span className="dim nowrap">{item.key ? <kbd>{item.key}</kbd> : item.hint}</span>
          </li>
        ))}
      </ul>
      {at < 0 && (
        <p className="pad dim">
          Nothing found. Type an id, a run such as sales/12, a loop param such as store=318, or a
          command.
        </p>
      )}
    </Dialog>
  );
}
