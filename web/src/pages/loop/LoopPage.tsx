import { Page } from '../../frame/Page';
import { placeCrumbs } from '../../lib/links';
import type { StepView } from '../run/resolve';

export default function LoopPage({ place }: StepView) {
  return (
    <Page crumbs={placeCrumbs(place)} cli="tutti ps">
      <h1>Loop</h1>
    </Page>
  );
}
