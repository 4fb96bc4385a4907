import { useQuery } from '@tanstack/react-query';
import { useLocation } from '@tanstack/react-router';
import { useLayoutEffect, useRef } from 'react';
import { Page } from '../../frame/Page';
import { useSegments } from '../../lib/url';
import { Empty, Loaded } from '../../ui/states';
import './docs.css';
import { loadManualPage, renderManualPage } from './manual';

function Article({ markdown, name }: { markdown: string; name: string }) {
  const article = useRef<HTMLElement>(null);
  const anchor = useLocation({ select: ({ hash }) => hash });
  useLayoutEffect(() => {
    article.current?.replaceChildren(renderManualPage(markdown, name));
  }, [markdown, name]);
  useLayoutEffect(() => {
    if (anchor) document.getElementById(anchor)?.scrollIntoView();
  }, [anchor, markdown]);
  return <article ref={article} />;
}

export default function DocsPage() {
  const name = useSegments().join('/') || 'index';
  const query = useQuery({ queryKey: ['manual', name], queryFn: () => loadManualPage(name) });
  const title = /^# (.+)/.exec(query.data ?? '')?.[1] ?? name;
  return (
    <Page
      className="p-docs"
      crumbs={[{ label: 'Documentation', href: '/docs' }, { label: title }]}
      cli="tutti help"
      live={false}
    >
      <Loaded query={query}>
        {(markdown) =>
          markdown ? (
            <Article markdown={markdown} name={name} />
          ) : (
            <>
              <h1>Not found</h1>
              <Empty title="The documentation has no such page">
                <a href="/docs">Show all pages</a>
              </Empty>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
