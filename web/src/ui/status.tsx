import type { ReactNode } from 'react';
import { statusOf, type Kind, type Shares, type Subject } from '../lib/status';

interface Props {
  status: string;
  of?: Subject;
}

/** Glyph and word. Children take the place of the word. */
export function Status({
  status,
  of,
  badge,
  children,
}: Props & { badge?: boolean; children?: ReactNode }) {
  const { kind, word } = statusOf(status, of);
  return (
    <span className={`${badge ? 'badge' : 'st'} ${kind}`} title={status}>
      <i className={`g ${kind}`} />
      {children ?? word}
    </span>
  );
}

export function Glyph({ status, of }: Props) {
  const { kind, word } = statusOf(status, of);
  return <i className={`g ${kind}`} role="img" aria-label={word} title={status} />;
}

const ORDER: Kind[] = ['ok', 'skip', 'run', 'wait', 'retry', 'fail', 'pause', 'idle'];

function fractions(shares: Shares) {
  const total = Object.values(shares).reduce((sum, n) => sum + n, 0);
  return ORDER.map((kind) => ({ kind, size: (shares[kind] ?? 0) / total })).filter(
    ({ size }) => size > 0,
  );
}

export function ProgressBar({
  shares,
  label,
  className = '',
}: {
  shares: Shares;
  label: string;
  className?: string;
}) {
  return (
    <div className={`seg ${className}`} role="img" aria-label={label}>
      {fractions(shares).map(({ kind, size }) => (
        <i key={kind} className={kind} style={{ flex: size * 1000 }} />
      ))}
    </div>
  );
}
