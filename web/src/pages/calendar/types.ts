export interface Day {
  date: string;
  /** The server reports a stale day as done. */
  state:
    'done' | 'stale' | 'failed' | 'stopped' | 'running' | 'queued' | 'missing' | 'future' | 'none';
  counts: Record<string, number>;
  workflow_instance_id?: number;
  failed_instance_id?: number;
}

export interface Calendar {
  timezone: string;
  incomplete: boolean;
  days: Day[];
}

export interface StaleRuns {
  incomplete: boolean;
  runs: { workflow_id: string; date?: string }[];
}

export interface BackfillPreview {
  timezone: string;
  total: number;
  warnings?: string[];
  counts: Record<string, number>;
  runs: { run_ts: number }[];
}

export interface Backfill {
  backfill_id: number;
  status: string;
  name?: string;
  from: string;
  to: string;
  created_by: string;
  total: number;
  message?: string;
  counts: Record<string, number>;
}
