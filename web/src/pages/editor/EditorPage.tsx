import { Page } from '../../frame/Page';

export default function EditorPage() {
  return (
    <Page crumbs={[{ label: 'Editor' }]} cli="tutti ps">
      <h1>Editor</h1>
    </Page>
  );
}
