import type { Remedy, RunRef, TimeTrigger } from '../../api/types';

export interface ListedRun extends RunRef, Remedy {
  status: string;
  owner?: string;
  /** The date that the run processes. */
  run_date?: string;
  /** In progress, but blocked. */
  waiting?: boolean;
  note?: { text: string; author: string };
  acknowledged?: { by: string; time: number };
  failed_hooks?: { step_id: string }[];
  start_time?: number;
  end_time?: number;
  /** A later run of the instance exists. */
  restarted?: boolean;
  due_time?: number;
  usual_ms?: number;
  step_id?: string;
  step_type?: string;
  waits_for?: string;
  waits_since?: number;
  message?: string;
  /** The cause of a failure, short enough for one line. */
  summary?: string;
  progress?: { unit: string; total: number; done: number; running: number; failed: number };
}

export interface Concern extends Partial<ListedRun> {
  kind:
    | 'cluster_paused'
    | 'failed'
    | 'hook_failed'
    | 'failing'
    | 'late'
    | 'no_worker'
    | 'breakpoint'
    | 'paused'
    | 'dropped_signal'
    | 'retention'
    | 'approval'
    | 'source'
    | 'sink';
  /** Empty for a source, a sink or the cluster. */
  workflow_id: string;
  source?: string;
  sink?: string;
  forecast_time?: number;
  since?: number;
  count?: number;
  by?: string;
}

export interface FailedRun extends RunRef, Pick<ListedRun, 'status' | 'run_date' | 'note'> {
  /** The innermost step that failed. */
  failed_step?: RunRef & { step_id: string };
  restarts_with_parent?: boolean;
}

export interface Cause {
  id: string;
  message: string;
  last_time: number;
  /** Newest first. */
  runs: FailedRun[];
}

export interface Causes {
  incomplete: boolean;
  causes: Cause[];
}

export interface Attention {
  incomplete: boolean;
  counts: { attention: number; running: number; queued: number };
  elements: Concern[];
}

export interface Starts {
  count: number;
  incomplete: boolean;
  elements: {
    time: number;
    workflow_id: string;
    owner?: string;
    trigger: TimeTrigger;
    paused?: boolean;
  }[];
}

export interface DelayPoint {
  time: number;
  count: number;
  p99_ms: number;
  max_ms: number;
  late: number;
}

export interface DelayHistory {
  from: number;
  until: number;
  step_ms: number;
  total?: DelayPoint;
  points: DelayPoint[];
}
