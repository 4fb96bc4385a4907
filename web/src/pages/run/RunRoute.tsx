import './run.css';
import { useQuery } from '@tanstack/react-query';
import { isGone } from '../../api/client';
import { paused } from '../../api/queries';
import { hasEnded } from '../../lib/status';
import { useStore } from '../../lib/store';
import { Page } from '../../frame/Page';
import { cli } from '../../lib/cli';
import { parsePlace, placeCrumbs, placeName, placeWords } from '../../lib/links';
import { isLoop } from '../../lib/steps';
import { useSegments, useUrlQuery } from '../../lib/url';
import { Loaded } from '../../ui/states';
import InstancePage from '../instance/InstancePage';
import LoopPage from '../loop/LoopPage';
import StepPage from '../step/StepPage';
import { resolve } from './resolve';

/** Only the server knows whether a URL names a step or a loop, so one route has three pages. */
export default function RunRoute() {
  const place = parsePlace(useSegments());
  if (!place)
    throw new Error('A run is named by its number, such as 212, or 212.2 for its second run.');
  const asStep = useUrlQuery().view === 'step';
  const isPaused = useStore(paused);
  const query = useQuery({
    queryKey: ['place', place],
    queryFn: ({ signal }) => resolve(place, signal),
    meta: { live: place.workflow.startsWith('maestro_') || place.workflow },
    // No event announces what happens inside an iteration.
    refetchInterval: ({ state: { data } }) =>
      !isPaused &&
      (data ? !!data.loop && !hasEnded(data.loop.run.status) : place.path.length > 1) &&
      2000,
  });
  const view = query.data;
  if (!view || isGone(query.error))
    return (
      <Page className="tight" crumbs={placeCrumbs(place)} cli={cli('get', ...placeWords(place))}>
        <div className="title">
          <h1>{placeName(place)}</h1>
        </div>
        <Loaded query={query}>{() => null}</Loaded>
      </Page>
    );
  if (!('step' in view)) return <InstancePage {...view} />;
  const { step } = view;
  const begun = step.foreach ?? step.while ?? (!step.attempt && step.start_time);
  return isLoop(step.type) && begun && !asStep ? <LoopPage {...view} /> : <StepPage {...view} />;
}
