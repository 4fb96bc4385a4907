import { Page } from '../../frame/Page';

export default function NewPage() {
  return (
    <Page crumbs={[{ label: 'New' }]} cli="tutti ps">
      <h1>New</h1>
    </Page>
  );
}
