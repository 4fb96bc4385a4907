import { useState } from 'react';
import type { WorkflowGroup } from '../../api/types';
import { count } from '../../lib/format';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { ErrorNote } from '../../ui/states';
import { useWorkflowGroups } from './workflowGroups';

/** Its counts include those of its children. */
interface Branch extends WorkflowGroup {
  children: Map<string, Branch>;
}

const HEALTH = [
  ['failing', 'fail'],
  ['running', 'run'],
  ['paused', 'pause'],
] as const;

const newBranch = (prefix: string): Branch => ({
  prefix,
  workflows: 0,
  failing: 0,
  running: 0,
  paused: 0,
  children: new Map(),
});

type Count = Exclude<keyof WorkflowGroup, 'prefix'>;

function addCounts(root: Branch, groups: WorkflowGroup[], fields: Count[]) {
  for (const group of groups) {
    let parent = root;
    const path = [root];
    for (const name of group.prefix.split('.').slice(0, -1)) {
      const child = parent.children.get(name) ?? newBranch(`${parent.prefix}${name}.`);
      parent.children.set(name, child);
      path.push(child);
      parent = child;
    }
    for (const branch of path) for (const field of fields) branch[field] += group[field];
  }
}

/** The branches on the path to the selected one are open. */
function BranchItem({ name, branch }: { name: string; branch: Branch }) {
  const { prefix = '' } = useUrlQuery();
  const limit = useLimit(50);
  const isOpen = prefix.startsWith(branch.prefix);
  const hasChildren = branch.children.size > 0;
  return (
    <li>
      <a
        href={hrefWith({ prefix: branch.prefix, after: '' })}
        aria-current={prefix === branch.prefix || undefined}
        aria-expanded={hasChildren ? isOpen : undefined}
      >
        <span className="cut grow" title={name}>
          {name}
        </span>
        {HEALTH.map(
          ([field, kind]) =>
            !!branch.prefix &&
            branch[field] > 0 && (
              <span key={field} className={`st ${kind}`} title={`${count(branch[field])} ${field}`}>
                <i className={`g ${kind}`} />
                {count(branch[field])}
                <span className="sr"> {field},</span>
              </span>
            ),
        )}
        <span className="total">
          {count(branch.workflows)}
          <span className="sr"> in total</span>
        </span>
      </a>
      {isOpen && hasChildren && (
        <>
          <ul>
            {[...branch.children].slice(0, limit.value).map(([childName, child]) => (
              <BranchItem key={childName} name={childName || '.'} branch={child} />
            ))}
          </ul>
          <ShowMore limit={limit} total={branch.children.size} />
        </>
      )}
    </li>
  );
}

/** The workflows by the dotted parts of their IDs, of which the first is the project. */
export function ProjectTree() {
  const { prefix } = useUrlQuery();
  const [countsAll, setCountsAll] = useState(false);
  const { totals, health, error, isIncomplete } = useWorkflowGroups(countsAll);
  const root = newBranch('');
  addCounts(root, totals, ['workflows']);
  addCounts(root, health, ['failing', 'running', 'paused']);
  if (!root.children.size && !prefix) return null;
  return (
    <nav className="panel tree" aria-label="Projects">
      <ul>
        <BranchItem name="All workflows" branch={root} />
      </ul>
      {error && <ErrorNote error={error} />}
      {isIncomplete && (
        <p className="note pad">
          The tree has only the first workflows.{' '}
          <button className="btn small" disabled={countsAll} onClick={() => setCountsAll(true)}>
            {countsAll ? 'Counting…' : 'Count all'}
          </button>
        </p>
      )}
    </nav>
  );
}
