import type { Params, RunRef, Workflow } from '../../api/types';

export interface Ancestor {
  workflow_id: string;
  instance_id: number;
  step_id?: string;
}

export interface RunDetails extends RunRef {
  workflow_version_id: number;
  runtime_workflow: Workflow;
  params?: Params;
  run_params?: Params;
  initiator: {
    type: string;
    user?: string | { name: string };
    signal_id_map?: Record<string, number>;
    ancestors?: Ancestor[];
  };
}

export interface Attempt extends RunRef {
  step_id: string;
  step_attempt_id: number;
  params?: Params;
  runtime_state: { status: string; create_time: number; start_time?: number; end_time?: number };
  timeline?: {
    timestamp: number;
    level?: string;
    text?: string;
    status?: string;
  }[];
  artifacts?: { maestro_kubernetes?: { execution_output?: string }; tutti_data?: unknown };
  worker?: { name?: string; progress?: number; message?: string; external_id?: string };
  traceback?: string;
  process?: { node: number; executor?: string; cpu_ms?: number; peak_memory_bytes?: number };
}
