import { Page } from '../../frame/Page';

export default function WorkflowPage() {
  return (
    <Page crumbs={[{ label: 'Workflow' }]} cli="tutti ps">
      <h1>Workflow</h1>
    </Page>
  );
}
