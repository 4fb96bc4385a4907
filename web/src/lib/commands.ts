import { useLayoutEffect } from 'react';

/** Something that the page can do. The palette lists it, and its key runs it. */
export interface PageCommand {
  label: string;
  key?: string;
  run: () => void;
}

const offers = new Set<PageCommand[]>();
export const currentCommands = () => [...offers].flat();

/** Offers commands from the moment in which their page shows: a plain effect comes after keys. */
export function useCommands(commands: (PageCommand | false | undefined)[]) {
  useLayoutEffect(() => {
    const offer = commands.filter((command) => !!command);
    offers.add(offer);
    return () => void offers.delete(offer);
  });
}

/** Moves the focus to the next or previous element that matches. */
export function focusNext(selector: string, direction: 1 | -1 = 1) {
  const rows = [...document.querySelectorAll<HTMLElement>(selector)];
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  rows[Math.max(0, at + direction)]?.focus();
}

export function handleKey(event: KeyboardEvent, openPalette: () => void) {
  if (event.defaultPrevented || event.altKey || document.querySelector('dialog[open]')) return;
  const run = actionOf(event, openPalette);
  if (!run) return;
  event.preventDefault();
  run();
}

function actionOf(
  { key, metaKey, ctrlKey, repeat, target }: KeyboardEvent,
  openPalette: () => void,
) {
  if (metaKey || ctrlKey) return key === 'k' ? openPalette : undefined;
  if ((target as Element).closest('input, textarea, select, [contenteditable]')) return undefined;
  const command = currentCommands().find((each) => each.key === key);
  const moves = key === 'j' || key === 'k';
  if (command) return repeat && !moves ? undefined : command.run;
  if (moves) return () => focusNext('[data-row]', key === 'j' ? 1 : -1);
  const search = document.querySelector<HTMLElement>('input[type=search]');
  if (key === '/' && search) return () => search.focus();
  return key === '/' || key === '?' ? openPalette : undefined;
}
