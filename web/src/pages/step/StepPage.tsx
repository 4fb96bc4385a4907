import { Page } from '../../frame/Page';
import { placeCrumbs } from '../../lib/links';
import type { StepView } from '../run/resolve';

export default function StepPage({ place }: StepView) {
  return (
    <Page crumbs={placeCrumbs(place)} cli="tutti ps">
      <h1>Step</h1>
    </Page>
  );
}
