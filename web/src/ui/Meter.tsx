import { count } from '../lib/format';

export function Meter({
  used,
  of,
  format = count,
}: {
  used: number;
  of?: number;
  format?: (n: number) => string;
}) {
  if (of === undefined) return format(used);
  return (
    <span className="meter">
      <i>
        <b style={{ width: `${Math.min(100, of ? (100 * used) / of : 100)}%` }} />
      </i>
      {format(used)} of {format(of)}
    </span>
  );
}
