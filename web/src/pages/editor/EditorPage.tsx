import { useQuery } from '@tanstack/react-query';
import { ApiError, get, path } from '../../api/client';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { workflowHref } from '../../lib/links';
import { userName } from '../../lib/settings';
import { useSegments, useUrlQuery } from '../../lib/url';
import { Loaded } from '../../ui/states';
import { toYaml } from './documents';
import type { Draft } from './draft';
import { Editor } from './Editor';
import type { Version } from './validation';

function firstDraft(id = 'my_workflow'): Draft {
  const jobs = [{ job: { id: 'greet', type: 'shell', script: 'echo hello ${who}' } }];
  return {
    text: toYaml({
      workflow: { id, owner: userName.get() || 'me', who: 'world', dag: 'sequential', jobs },
    }),
  };
}

async function open(id?: string, version?: string): Promise<Draft> {
  if (!id) return firstDraft();
  const read = (which: string) =>
    get<Version & { yaml: string }>(path`/workflows/${id}/versions/${which}/yaml`);
  try {
    const inForce = await read('default');
    return {
      text: (version ? await read(version) : inForce).yaml,
      base: inForce.workflow_version_id,
    };
  } catch (error) {
    if (error instanceof ApiError && error.status === 404 && !version) return firstDraft(id);
    throw error;
  }
}

export default function EditorPage() {
  const [id] = useSegments();
  const { version } = useUrlQuery();
  const key = [id, version].filter(Boolean).join('@');
  const stored = useQuery({
    queryKey: ['edit', key],
    queryFn: () => open(id, version),
    gcTime: 0,
    meta: { live: false },
  });
  const crumbs = [...(id ? [{ label: id, href: workflowHref(id) }] : []), { label: 'Editor' }];
  return (
    <Page
      className="p-editor tight"
      crumbs={crumbs}
      cli={cli('push', `${id ?? 'my_workflow'}.yaml`)}
      live={false}
    >
      {!stored.data && <h1>{id ?? 'New workflow'}</h1>}
      <Loaded query={stored}>
        {(data) => <Editor key={key} id={id} draftKey={key} stored={data} />}
      </Loaded>
    </Page>
  );
}
