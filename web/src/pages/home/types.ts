import type { Remedy, RunRef, TimeTrigger } from '../../api/types';

export interface ListedRun extends RunRef, Remedy {
  status: string;
  owner?: string;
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
    | 'failed'
    | 'hook_failed'
    | 'failing'
    | 'late'
    | 'no_worker'
    | 'breakpoint'
    | 'paused'
    | 'dropped_signal'
    | 'source'
    | 'retention';
  /** Empty for a source. */
  workflow_id: string;
  source?: string;
  since?: number;
  count?: number;
  by?: string;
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
