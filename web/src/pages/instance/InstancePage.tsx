import { Page } from '../../frame/Page';
import { placeCrumbs } from '../../lib/links';
import type { RunView } from '../run/resolve';

export default function InstancePage({ place }: RunView) {
  return (
    <Page crumbs={placeCrumbs(place)} cli="tutti ps">
      <h1>Instance</h1>
    </Page>
  );
}
