import type { Lineage, LineageNode } from '../../api/types';
import { plural } from '../../lib/format';
import { workflowHref } from '../../lib/links';
import { Panel } from '../../ui/Panel';
import { Empty } from '../../ui/states';
import { Status } from '../../ui/status';
import { standing } from './lineage';

/** The workflows downstream at any distance, by owner. The nearest come first. */
export function Dependants({ lineage }: { lineage: Lineage }) {
  const { affected = [], edges, next_cursors, restricted_count } = lineage;
  const owners = [...new Set(affected.map(({ owner }) => owner))];
  const gaps = edges.filter(({ missing }) => missing);
  const row = (node: LineageNode) => {
    const { status, words } = standing(node, edges);
    return (
      <a key={node.id} data-row href={workflowHref(node.name)} title={node.name}>
        <b className="cut">{node.renamed_to ?? node.name}</b>
        <span className="dim cut">{node.due && `due ${node.due}`}</span>
        <Status status={status}>{words}</Status>
      </a>
    );
  };
  return (
    <Panel
      title="Affected if this is late"
      aside={`${plural(affected.length, 'workflow')}, ${plural(owners.length, 'owner')}`}
    >
      <div className="who">
        {next_cursors && (
          <p className="soft">Only the nearest are listed. Usages lists all direct ones.</p>
        )}
        {restricted_count && <p className="soft">You cannot view some linked workflows.</p>}
        {!affected.length && !restricted_count && (
          <Empty title="No consumers">
            Workflows that it starts, or that wait for it or read it, appear here.
          </Empty>
        )}
        {owners.map((owner = '') => (
          <div key={owner}>
            <h3 className="cut">{owner ? `Owner ${owner}` : 'No owner'}</h3>
            {affected.filter((node) => (node.owner ?? '') === owner).map(row)}
          </div>
        ))}
        {gaps.length > 0 && <h3>Missing</h3>}
        {gaps.map(({ from, to, kind, missing }) => (
          <p key={`${from} ${to} ${kind}`} className="soft">
            <code>{(kind === 'announces' ? to : from).replace('signal:', '')}</code>:{' '}
            {missing?.message}
          </p>
        ))}
      </div>
    </Panel>
  );
}
