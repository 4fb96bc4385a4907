import { useQuery } from '@tanstack/react-query';
import { get } from '../../api/client';
import { hrefWith, useUrlQuery } from '../../lib/url';
import { Pager } from '../../ui/Pager';
import { Panel } from '../../ui/Panel';
import { Empty, Loaded } from '../../ui/states';
import { concernKey } from './concernKey';
import { ConcernRow } from './ConcernRow';

/** Everything that needs attention, in pages by workflow. */
export function AllConcerns() {
  const { owner, after } = useUrlQuery();
  const query = useQuery({
    queryKey: ['/attention', 'pages', { owner, after }],
    queryFn: async ({ signal }) => {
      const read = (cursor?: string | null) =>
        get('/attention', { owner, all: true, first: 200, cursor }, signal);
      let page = await read(after);
      while (!page.elements.length && !page.incomplete && page.page_info?.has_next_page)
        page = await read(page.page_info.end_cursor);
      return page;
    },
  });
  return (
    <Panel
      title="Needs attention"
      className="attention"
      aside={<a href={hrefWith({ all: '', after: '' })}>Show the worst first</a>}
    >
      <Loaded query={query}>
        {({ elements, page_info, incomplete }) => (
          <>
            {!elements.length && <Empty title="No more problems" />}
            <ul>
              {elements.map((concern) => (
                <ConcernRow key={concernKey(concern)} concern={concern} gone={false} />
              ))}
            </ul>
            {incomplete && <p className="note pad">This page may be incomplete.</p>}
            {page_info && <Pager page={{ elements, page_info }} />}
          </>
        )}
      </Loaded>
    </Panel>
  );
}
