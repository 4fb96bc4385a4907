import './attentionRow.css';
import type { ReactNode } from 'react';
import type { Kind } from '../../lib/status';

interface Props {
  name: string;
  href?: string;
  runDate?: string;
  verdict: [Kind, string];
  when: ReactNode;
  actions: ReactNode;
  /** The row only keeps its position under the mouse. */
  gone: boolean;
  children: ReactNode;
}

export function AttentionRow(props: Props) {
  const { name, href, runDate, verdict, when, actions, gone, children } = props;
  const [kind, word] = gone ? ['idle', 'No longer listed'] : verdict;
  return (
    <li className="a">
      <i className={`g ${kind}`} />
      <div className="grow">
        {href ? (
          <a className="strong" data-row href={href}>
            {name}
          </a>
        ) : (
          <span className="strong">{name}</span>
        )}{' '}
        {runDate && <span className="soft nowrap">for {runDate} </span>}{' '}
        <span className={`st ${kind}`}>{word}</span> <span className="note when">{when}</span>
        {children}
      </div>
      <div className="row wrap">{!gone && actions}</div>
    </li>
  );
}
