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

export function Ring({ shares, label }: { shares: Shares; label: string }) {
  // One failure in a million still gets an arc that can be seen.
  let end = 0;
  const arcs = fractions(shares).map(({ kind, size }) => ({
    kind,
    from: end,
    to: (end += Math.max(3, size * 100)),
  }));
  const gap = arcs.length > 1 ? 1.2 : 0;
  return (
    <svg className="ring" width="60" height="60" aria-hidden="true">
      {arcs.map(({ kind, from, to }) => (
        <circle
          key={kind}
          className={kind}
          cx="30"
          cy="30"
          r="25"
          transform="rotate(-90 30 30)"
          fill="none"
          stroke="var(--c)"
          strokeWidth="7"
          pathLength={end}
          strokeDasharray={`${to - from - gap} ${end}`}
          strokeDashoffset={-from}
        />
      ))}
      <text x="30" y="30">
        {label}
      </text>
    </svg>
  );
}
