import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { account } from '../../api/client';
import type { Permission } from '../../api/permissions';
import { useIsRenewing } from '../../api/queries';
import type { Paged } from '../../api/types';
import type { Kind } from '../../lib/status';
import { ActionButton } from '../../ui/actions';
import { Menu } from '../../ui/Menu';
import { Pager } from '../../ui/Pager';
import { Empty, Loaded } from '../../ui/states';

interface TabsProps {
  label: string;
  page: string;
  /** The titles by URL segment. */
  tabs: Record<string, string>;
  current: string;
}

export function Tabs({ label, page, tabs, current }: TabsProps) {
  return (
    <nav className="tabs" aria-label={label}>
      {Object.entries(tabs).map(([name, title]) => (
        <a key={name} href={`${page}/${name}`} aria-current={name === current ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

export const NoLoginNote = () =>
  !account.get() && (
    <p className="why">
      <span>
        <a href="/docs/operate/login">Authentication</a> is disabled, so everyone can do everything
        and most changes are not audited.
      </span>
    </p>
  );

/** What a tab is for, followed by its buttons. */
export function Intro({ text, children }: { text: string; children?: ReactNode }) {
  return (
    <div className="title">
      <p className="soft intro">{text}</p>
      <div className="acts">{children}</div>
    </div>
  );
}

interface ListProps<T> {
  label: string;
  query: UseQueryResult<{ elements: T[] } | Paged<T>>;
  empty: string;
  /** How to get the first row. */
  hint?: ReactNode;
  rowKey: (row: T) => string | number;
  columns: Record<string, (row: T) => ReactNode>;
  actions?: (row: T) => ReactNode;
}

export function RecordList<T>({
  label,
  query,
  empty,
  hint,
  rowKey,
  columns,
  actions,
}: ListProps<T>) {
  // An action would send the old version of its row, and conflict with the user's own change.
  const isRenewing = useIsRenewing(query);
  const table = (rows: T[]) => (
    <table className="records">
      <thead>
        <tr>
          {Object.keys(columns).map((title) => (
            <th key={title}>{title}</th>
          ))}
          {actions && <th className="num">Actions</th>}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={rowKey(row)}>
            {Object.entries(columns).map(([title, cell]) => (
              <td key={title} data-label={title}>
                {cell(row)}
              </td>
            ))}
            {actions && (
              <td className="actions">
                <div
                  className="row"
                  role="group"
                  aria-disabled={isRenewing}
                  onClickCapture={(event) => isRenewing && event.stopPropagation()}
                >
                  {actions(row)}
                </div>
              </td>
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
  return (
    <section className="panel" aria-label={label}>
      <Loaded query={query}>
        {(page) => (
          <>
            {page.elements.length ? table(page.elements) : <Empty title={empty}>{hint}</Empty>}
            {'page_info' in page && <Pager page={page} />}
          </>
        )}
      </Loaded>
    </section>
  );
}

interface RemoveProps {
  verb: 'Delete' | 'Remove' | 'Revoke';
  /** Completes the question, as in "the sink catalog". */
  subject: string;
  effect: string;
  requires?: Permission;
  remove: () => Promise<unknown>;
}

/** Delete is in a menu, because it discards a definition. */
export function RemoveButton({ verb, subject, effect, requires, remove }: RemoveProps) {
  const button = (
    <ActionButton
      label={`${verb}…`}
      className="small danger"
      requires={requires}
      confirm={{ title: `${verb} ${subject}?`, text: effect, verb }}
      run={() => remove().then(() => `${verb}d ${subject}`)}
    />
  );
  return verb === 'Delete' ? <Menu className="small">{button}</Menu> : button;
}

export function State({ kind, children }: { kind: Kind; children: ReactNode }) {
  return (
    <span className={`st ${kind}`}>
      <i className={`g ${kind}`} />
      {children}
    </span>
  );
}

const HEALTH: Record<string, [Kind, string]> = {
  new: ['idle', 'New'],
  ok: ['ok', 'Healthy'],
  failing: ['fail', 'Failing'],
  behind: ['wait', 'Behind'],
  overdue: ['wait', 'Overdue'],
  missed: ['fail', 'Missed events'],
};

/** The health of a source or a sink. */
export function Health({ health = 'new', problem }: { health?: string; problem?: string }) {
  const [kind, word] = HEALTH[health] ?? ['idle', health];
  return (
    <>
      <State kind={kind}>{word}</State>
      {problem && <p className="mistake">{problem}</p>}
    </>
  );
}
