import { notifyManager, type Query } from '@tanstack/react-query';
import { useEffect, useSyncExternalStore } from 'react';
import { lostSince, request, staleSince } from '../api/client';
import { queryClient, useApi } from '../api/queries';
import { useMayView } from '../api/session';
import { duration, plural } from '../lib/format';
import { useNow } from '../lib/hooks';
import { useStore } from '../lib/store';
import { ActionButton } from '../ui/actions';

const RECHECK_MS = 5000;

function OldData() {
  const lost = useStore(lostSince);
  const since = useStore(staleSince) ?? lost;
  const now = useNow(!!since && 1000);
  if (!since || now - since < 2500) return null;
  return (
    <p className="old-data">
      <b role="status">
        {lost ? 'Live updates are disconnected.' : 'Part of the cluster is not responding.'}
      </b>{' '}
      What you see may be {duration(now - since)} old. Reconnecting.
    </p>
  );
}

const missingShardsOf = ({ state }: Query) =>
  (state.data as { missing_shards?: number[] } | null | undefined)?.missing_shards ?? [];

const onCacheChange = (listener: () => void) =>
  queryClient.getQueryCache().subscribe(notifyManager.batchCalls(listener));

const countMissingShards = () =>
  new Set(queryClient.getQueryCache().findAll({ type: 'active' }).flatMap(missingShardsOf)).size;

/** Shown while any list on the page lacks shards. */
function MissingShards() {
  const missing = useSyncExternalStore(onCacheChange, countMissingShards);
  const seesCluster = useMayView('cluster');
  useEffect(() => {
    if (!missing) return;
    const predicate = (query: Query) => missingShardsOf(query).length > 0;
    const timer = setInterval(
      () => void queryClient.invalidateQueries({ predicate }, { cancelRefetch: false }),
      RECHECK_MS,
    );
    return () => clearInterval(timer);
  }, [missing]);
  if (!missing) return null;
  return (
    <p className="old-data">
      <b role="status">Lists and counts are incomplete.</b> They lack the workflows, runs and
      signals of {plural(missing, 'unavailable shard')}.{' '}
      {seesCluster && <a href="/cluster">See which nodes to bring back.</a>}
    </p>
  );
}

function RestoredCluster() {
  const route = useMayView('cluster') && '/backups/status';
  // Only a restore pauses a cluster, so a running one is not polled.
  const isPaused = useApi(route, { live: false, freshMs: 60_000 }).data?.paused;
  useApi(isPaused && route, { live: false, everyMs: RECHECK_MS });
  if (!isPaused) return null;
  return (
    <p className="old-data">
      <b role="status">The cluster was restored and is paused.</b> No work runs until you resume it.{' '}
      <ActionButton
        label="Resume the cluster…"
        className="small"
        cli="tutti cluster resume"
        requires={['admin', 'cluster']}
        confirm={{
          title: 'Resume the cluster?',
          text: 'Schedules and unfinished runs continue, and steps that ran after the backup may run again. Make sure that the original cluster is stopped.',
          verb: 'Resume',
        }}
        run={() =>
          request('POST', '/cluster/resume', { inProduction: true }).then(
            () => 'Resumed the cluster',
          )
        }
      />
    </p>
  );
}

/** The banners below the top bar. */
export const Notices = () => (
  <>
    <OldData />
    <MissingShards />
    <RestoredCluster />
  </>
);
