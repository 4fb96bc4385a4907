import { useQuery } from '@tanstack/react-query';
import { ApiError, get } from '../../api/client';
import { versionPath, workflowPath } from '../../api/routes';
import type { VersionSource } from '../../api/types';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { workflowHref } from '../../lib/links';
import { SCOPE } from '../../lib/scope';
import { userName } from '../../lib/settings';
import { useSegments, useUrlQuery } from '../../lib/url';
import { Loaded } from '../../ui/states';
import { DeployedFrom, type Deployment } from '../workflow/DeployedFrom';
import { Source } from '../workflow/Source';
import { newWorkflowYaml } from './documents';
import type { Draft } from './draft';
import { Editor } from './Editor';
import { pushCommand } from './validation';

const NEW_ID = SCOPE.project ? `${SCOPE.project}.my_workflow` : 'my_workflow';

function firstDraft(id = NEW_ID): Draft {
  const jobs = [{ job: { id: 'greet', type: 'shell', script: 'echo "hello $who"' } }];
  const owner = SCOPE.project ? undefined : userName.get() || 'me';
  return {
    text: newWorkflowYaml({ id, owner, params: { who: 'world' }, dag: 'sequential', jobs }),
  };
}

type Opened = Draft & { readOnly?: VersionSource; deployment?: Deployment };

async function open(id?: string, version?: string): Promise<Opened> {
  if (!id) return firstDraft();
  const read = (which: string | number) => get(`${versionPath(id, which)}/source`);
  try {
    const overview = await get(`${workflowPath(id)}/overview`);
    const shown = version ?? overview.default_version_id;
    const [source, { deployment }] = await Promise.all([read(shown), get(versionPath(id, shown))]);
    return {
      text: source.text,
      deployment,
      readOnly:
        deployment || source.language === 'python' || source.needs_files ? source : undefined,
      base: overview.default_version_id,
      latest: overview.latest_version_id,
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
    <Page className="p-editor tight" crumbs={crumbs} cli={pushCommand(id ?? NEW_ID)} live={false}>
      {(!stored.data || stored.data.readOnly) && <h1>{id ?? 'New workflow'}</h1>}
      <Loaded query={stored}>
        {(data) =>
          data.readOnly ? (
            <>
              {data.deployment ? (
                <DeployedFrom deployment={data.deployment} />
              ) : (
                <p className="soft">
                  {data.readOnly.needs_files
                    ? 'This workflow uses files that only its author has'
                    : 'This workflow is written in Python'}
                  , so it is read-only here. To change it, edit the file and run{' '}
                  <code>{cli('push')}</code>.
                </p>
              )}
              <Source source={data.readOnly} />
            </>
          ) : (
            <Editor key={key} id={id} draftKey={key} stored={data} />
          )
        }
      </Loaded>
    </Page>
  );
}
