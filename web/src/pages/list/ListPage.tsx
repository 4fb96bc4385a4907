import { Page } from '../../frame/Page';

export default function ListPage() {
  return (
    <Page crumbs={[{ label: 'List' }]} cli="tutti ps">
      <h1>List</h1>
    </Page>
  );
}
