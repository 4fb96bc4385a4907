import { clockSeconds } from '../../lib/format';
import { Linked } from '../../ui/Linked';
import type { Line } from './logWindow';

export function LineText({ line: { text, time }, find }: { line: Line; find: string }) {
  const parts = find ? text.split(new RegExp(`(${find.replace(/[^\w\s]/g, '\\$&')})`, 'i')) : [];
  return (
    <>
      <time>{time > 0 && `${clockSeconds(time)}.${String(time % 1000).padStart(3, '0')}`}</time>
      <span>
        {parts.length > 1 ? (
          parts.map((part, i) => (i % 2 ? <mark key={i}>{part}</mark> : part))
        ) : (
          <Linked text={text} />
        )}
      </span>
    </>
  );
}
