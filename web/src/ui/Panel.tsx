import type { ReactNode } from 'react';

interface Props {
  title: string;
  hint?: ReactNode;
  aside?: ReactNode;
  className?: string;
  children: ReactNode;
}

export function Panel({ title, hint, aside, className = '', children }: Props) {
  return (
    <section className={`panel ${className}`} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {hint && <span className="dim">{hint}</span>}
        {aside && <span className="aside">{aside}</span>}
      </header>
      {children}
    </section>
  );
}
