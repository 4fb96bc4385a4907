import type { SignalTriggerEntry } from '../../api/types';

/** Which partitions of a signal one run reads; empty if only that of its key. */
export function inputText({ whole, within = {}, window = {} }: SignalTriggerEntry) {
  const [unit] = Object.values(within);
  if (!unit) return whole ? 'all of it' : '';
  const at = (offset = 0) => unit + (offset > 0 ? '+' : '') + (offset ? String(offset) : '');
  const first = window.from_start_of ? `start of the ${window.from_start_of}` : at(window.from);
  const last = at(window.to);
  return [
    first === last ? `within the ${last}` : `${first} to ${last}`,
    window.so_far && 'so far',
    window.gaps && 'with gaps',
    window.since && `since ${window.since}`,
  ]
    .filter(Boolean)
    .join(', ');
}
