import { Page } from '../../frame/Page';

export default function SignalsPage() {
  return (
    <Page crumbs={[{ label: 'Signals' }]} cli="tutti ps">
      <h1>Signals</h1>
    </Page>
  );
}
