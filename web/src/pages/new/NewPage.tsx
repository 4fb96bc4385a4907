import { Page } from '../../frame/Page';
import { navigate, useSegments } from '../../lib/url';
import { Panel } from '../../ui/Panel';
import { Loaded } from '../../ui/states';
import { TemplatePicker } from '../editor/TemplatePicker';
import { useJobType } from '../editor/templates';
import { NewForm } from './NewForm';

/** These are steps of larger workflows, which the editor adds. */
const NOT_OFFERED = ['Sleep', 'Jar', 'Kubernetes'];

export default function NewPage() {
  const [name = 'notebook'] = useSegments();
  const template = name === 'notebook' ? 'Notebook' : name;
  const jobType = useJobType(template);
  return (
    <Page
      className="p-new tight"
      crumbs={[{ label: 'Workflows', href: '/w' }, { label: 'New' }]}
      cli="tutti push workflow.yaml"
      live={false}
    >
      <div className="title">
        <h1>
          {template === 'Notebook'
            ? 'Run a notebook every morning'
            : `Start or schedule ${template}`}
        </h1>
        <div className="acts">
          <a className="btn" href="/edit">
            Write YAML
          </a>
          <a className="btn" href="/move">
            Move data
          </a>
        </div>
      </div>
      <Panel title="What to run">
        <div className="form">
          <TemplatePicker
            chosen={template}
            without={NOT_OFFERED}
            onChoose={(chosen) =>
              navigate(chosen === 'Copy' ? '/move' : `/new/${encodeURIComponent(chosen)}`)
            }
          />
        </div>
      </Panel>
      <Loaded query={jobType}>{(data) => <NewForm key={template} jobType={data} />}</Loaded>
    </Page>
  );
}
