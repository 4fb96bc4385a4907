import type { FailureCauses, RunFailureCause, RunTimeline } from '../../api/types';

function mergeBy<T>(key: keyof T, first: T[], next: T[], merge: (a: T, b: T) => T) {
  const merged = new Map(first.map((item) => [item[key], item]));
  for (const item of next) {
    const known = merged.get(item[key]);
    merged.set(item[key], known ? merge(known, item) : item);
  }
  return [...merged.values()];
}

function mergeCause(first: RunFailureCause, next: RunFailureCause): RunFailureCause {
  const runs = [...first.runs, ...next.runs];
  const messages = mergeBy('message', first.messages, next.messages, (a, b) => ({
    ...a,
    count: a.count + b.count,
  }));
  return {
    ...first,
    runs,
    messages,
    count: runs.length,
    workflow_count: new Set(runs.map((run) => run.workflow_id)).size,
    // A lower bound, because a page lists only its newest messages.
    message_count: Math.max(messages.length, first.message_count, next.message_count),
    first_time: Math.min(first.first_time, next.first_time),
    last_time: Math.max(first.last_time, next.last_time),
  };
}

export const mergeFailures = (first: FailureCauses, next: FailureCauses): FailureCauses => ({
  ...next,
  count: first.count + next.count,
  causes: mergeBy('id', first.causes, next.causes, mergeCause).sort((a, b) => b.count - a.count),
});

export const mergeTimelines = (first: RunTimeline, next: RunTimeline): RunTimeline => ({
  ...first,
  page_info: next.page_info,
  complete_since: next.complete_since === next.since ? first.since : next.complete_since,
  running_incomplete: next.running_incomplete,
  projects: mergeBy('name', first.projects, next.projects, (project, more) => ({
    ...project,
    workflows: mergeBy('workflow_id', project.workflows, more.workflows, (a, b) => ({
      ...a,
      runs: [...b.runs, ...a.runs],
    })),
  })),
});
