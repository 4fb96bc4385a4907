import { count } from '../../lib/format';
import type { Query } from '../../lib/links';
import { currentQuery, setQuery, useUrlQuery } from '../../lib/url';
import { SearchField } from '../SearchField';
import type { GraphNode } from './types';

/** The nodes whose titles contain the text, with an exact match first. */
export function matchesOf(nodes: GraphNode[], text: string) {
  const wanted = text.trim().toLowerCase();
  const titleOf = ({ id, title = id }: GraphNode) => title.toLowerCase();
  return nodes
    .filter((node) => wanted && titleOf(node).includes(wanted))
    .sort((a, b) => Number(titleOf(b) === wanted) - Number(titleOf(a) === wanted));
}

interface Props {
  nodes: GraphNode[];
  selected?: GraphNode;
  select: (id?: string) => Query;
}

/** Selects a node by name or by failure, and narrows the graph to what is connected to it. */
export function Finder({ nodes, selected, select }: Props) {
  const { find = '', only = '' } = useUrlQuery();
  const matches = matchesOf(nodes, find);
  const failed = nodes.filter((node) => node.kind === 'fail');
  const selectNext = (candidates: GraphNode[]) => {
    const current = currentQuery().node;
    const index = candidates.findIndex(({ id }) => id === current);
    setQuery(select((candidates[index + 1] ?? candidates[0])?.id), { replace: true });
  };
  return (
    <>
      <SearchField
        name="find"
        label="Find in graph"
        title="Enter selects the next match"
        resets="node"
        onKeyDown={(event) => event.key === 'Enter' && selectNext(matches)}
      />
      <span className="note" role="status">
        {find && `${count(matches.length)} found`}
      </span>
      {failed.length > 0 && (
        <button className="btn small" onClick={() => selectNext(failed)}>
          Next failure ({count(failed.length)})
        </button>
      )}
      {selected && (
        <select
          className="btn small"
          aria-label="Focus"
          value={only}
          onChange={({ target }) => setQuery({ only: target.value, node: selected?.id })}
        >
          <option value="">Whole graph</option>
          <option value="upstream">Upstream only</option>
          <option value="downstream">Downstream only</option>
          <option value="both">Upstream and downstream</option>
        </select>
      )}
    </>
  );
}
