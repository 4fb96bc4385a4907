import { Page } from '../../frame/Page';

export default function ClusterPage() {
  return (
    <Page crumbs={[{ label: 'Cluster' }]} cli="tutti ps">
      <h1>Cluster</h1>
    </Page>
  );
}
