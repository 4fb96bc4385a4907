import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { count } from '../../lib/format';
import { usagesHref, workflowHref } from '../../lib/links';
import { parseScope, scopedHref } from '../../lib/scope';
import { Button } from '../../ui/actions';
import { Loaded } from '../../ui/states';
import { Intro, RecordList } from '../admin/parts';
import { dependentsOf, listOwnObjects, type OwnObject } from './findDependents';

const BATCH = 100;

type Row = Awaited<ReturnType<typeof dependentsOf>>[number];

const dependentHref = (id: string, owner: string) =>
  scopedHref(parseScope(/^project:([^/]+)$/.exec(owner)?.[1] ?? ''), workflowHref(id));

const Users = ({ kind, name, workflows, others, hasMore }: Row) => (
  <div>
    {workflows.map(({ workflow_id: id, owner, restricted }, i) => (
      <p key={i}>
        {restricted ? id : <a href={dependentHref(id, owner)}>{id}</a>}{' '}
        <span className="soft">of {owner}</span>
      </p>
    ))}
    {others.map((other, i) => (
      <p key={i}>
        {other.kind} {other.name}
      </p>
    ))}
    {hasMore && <a href={usagesHref(kind, name)}>Not all users are listed</a>}
  </div>
);

function DependentList({ objects, isComplete }: { objects: OwnObject[]; isComplete: boolean }) {
  const query = useInfiniteQuery({
    queryKey: ['/usages', 'project', objects],
    initialPageParam: 0,
    queryFn: ({ pageParam: start, signal }) =>
      Promise.all(objects.slice(start, start + BATCH).map((each) => dependentsOf(each, signal))),
    getNextPageParam: (_page, _pages, start) =>
      start + BATCH < objects.length ? start + BATCH : null,
    select: ({ pages }) => ({ elements: pages.flat(2), checked: pages.flat().length }),
  });
  return (
    <>
      <RecordList<Row>
        label="Dependents"
        query={query}
        empty="No dependents found"
        rowKey={({ kind, name }) => `${kind} ${name}`}
        columns={{
          Object: ({ kind, name }) => (
            <a className="strong" href={usagesHref(kind, name)}>
              {name}
            </a>
          ),
          Kind: (row) => row.kind,
          'Used by': (row) => <Users {...row} />,
        }}
      />
      {query.hasNextPage && (
        <p className="note">
          {count(query.data?.checked ?? 0)} of {count(objects.length)} objects were checked.{' '}
          <Button
            className="small"
            disabled={query.isFetching}
            onClick={() => void query.fetchNextPage()}
          >
            Check more
          </Button>
        </p>
      )}
      {!isComplete && (
        <p className="note">The project may have more objects than this page can list.</p>
      )}
    </>
  );
}

export function Dependents() {
  const query = useQuery({
    queryKey: ['own objects'],
    queryFn: ({ signal }) => listOwnObjects(signal),
  });
  return (
    <>
      <Intro text="Who outside the project uses its workflows, job templates, signals, connections and secrets." />
      <Loaded query={query}>{(own) => <DependentList {...own} />}</Loaded>
    </>
  );
}
