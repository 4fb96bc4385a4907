import type { Iteration } from '../../api/types';

export interface Axis {
  name: string;
  size: number;
  /** Every `values_step`-th value. */
  values: string[];
  values_step: number;
}

export interface Counts {
  status: string;
  total: number;
  counts: Record<string, number>;
}

export interface Loop extends Counts {
  type: string;
  description: string;
  concurrency: number;
  start_time?: number;
  end_time?: number;
  loop_params: Axis[];
  /** One code for each iteration; iteration 1 has index 0. */
  cells: Uint8Array;
}

export interface Durations {
  complete: boolean;
  p50_ms: number | null;
  p99_ms: number | null;
  histogram: { ms: number; count: number }[];
  durations: string;
}

export interface Cause {
  cause: number;
  id: string;
  count: number;
  example: string;
  step_id: string;
  place: string;
  common_params: Record<string, unknown>;
  first: number;
  first_time: number;
  last_time: number;
  ranges: [number, number][];
  samples: Iteration[];
}

export interface Failures {
  failed: number;
  cause_count: number;
  groups: Cause[];
}
