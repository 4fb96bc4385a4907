import type { VersionSource } from '../../api/types';
import { download } from '../../lib/feedback';
import { Code } from '../../ui/Code';
import { Panel } from '../../ui/Panel';

export function Source({ source }: { source: VersionSource }) {
  const { workflow_id, workflow_version_id, language, name, text, generated } = source;
  const file = name?.split('/').pop() ?? `${workflow_id}.${language === 'python' ? 'py' : 'yaml'}`;
  return (
    <Panel
      title={`Version ${workflow_version_id}`}
      hint={generated ? 'generated from the stored definition' : `${file}, as it was pushed`}
      aside={
        <button className="btn small" onClick={() => download(file, text)}>
          Download
        </button>
      }
    >
      <pre className="source">
        <Code text={text} language={language} />
      </pre>
    </Panel>
  );
}
