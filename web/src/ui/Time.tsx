import { moment, relative, utc } from '../lib/format';
import { useNow } from '../lib/hooks';

/** A local time with UTC in its tooltip. */
export function Time({ at, format = moment }: { at: number; format?: (time: number) => string }) {
  useNow(format === relative && 10_000);
  return (
    <time dateTime={new Date(at).toISOString()} title={utc(at)}>
      {format(at)}
    </time>
  );
}
