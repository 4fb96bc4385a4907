import { Page } from '../../frame/Page';

export default function HomePage() {
  return (
    <Page crumbs={[{ label: 'Home' }]} cli="tutti ps">
      <h1>Home</h1>
    </Page>
  );
}
