// Answers of the API that several pages read. A type that one page needs is in its folder.

export interface RunRef {
  workflow_id: string;
  workflow_instance_id: number;
  workflow_run_id: number;
}

export interface Paged<T> {
  page_info: { end_cursor?: string | null; has_next_page: boolean };
  total_count?: number | null;
  elements: T[];
}

/** What ends a wait or a failure, as a command and as a request. */
export interface Remedy {
  command?: string;
  action?: { label: string; method: string; path: string; body?: unknown };
}

export interface Reason extends Remedy {
  subject: string;
  step_id?: string;
  waits_for: string;
  message: string;
  /** The message without what the status, `command` and `ahead` say. */
  summary?: string;
  since?: number;
  until?: number;
  /** A signal that would end the wait. */
  signal?: { name: string; params: Record<string, unknown> };
  position?: number;
  ahead?: (RunRef & { step_id?: string })[];
}

export interface Param {
  type: string;
  value?: unknown;
  expression?: string;
  validator?: string;
  mode?: string;
  internal_mode?: string;
  description?: string;
  source?: string;
  evaluated_result?: unknown;
  omitted_bytes?: number;
}

export type Params = Record<string, Param>;

export interface StepDefinition {
  id: string;
  type?: string;
  sub_type?: string;
  description?: string;
  params?: Params;
  transition?: { successors?: Record<string, string> };
  concurrency?: number;
  runs_on?: string;
  steps?: WrappedStep[];
}

/** The only key is the kind: `step`, `foreach`, `while` or `subworkflow`. */
export type WrappedStep = Record<string, StepDefinition>;

export interface TimeTrigger {
  type?: string;
  cron?: string;
  expression?: string;
  interval?: string;
  timezone?: string;
}

export interface Workflow {
  id: string;
  name?: string;
  description?: string;
  params?: Params;
  steps: WrappedStep[];
  time_triggers?: TimeTrigger[];
  signal_triggers?: { definitions: Record<string, unknown> }[];
}

export interface StepProgress {
  step_id: string;
  type: string;
  status: string;
  attempt?: number;
  start_time?: number;
  end_time?: number;
  message?: string;
  reason?: string;
  fields?: { cause?: string; exit_code?: number; signal?: number };
  foreach?: { total: number; launched: number; counts: Record<string, number> };
  while?: { launched: number };
  subworkflow?: { workflow_id: string; instance_id: number; run_id: number };
}

export interface Progress extends RunRef {
  status: string;
  create_time: number;
  start_time?: number;
  end_time?: number;
  now: number;
  steps: StepProgress[];
}

export interface Iteration extends Omit<RunRef, 'workflow_run_id'> {
  iteration: number;
  name: string;
  loop_params: Record<string, unknown>;
  status: string;
  workflow_run_id?: number;
  start_time?: number;
  end_time?: number;
  duration_ms?: number;
  step_id?: string;
  tries?: number;
  node?: number;
  message?: string;
}

export interface Caller {
  user: string;
  groups: string[];
  method: string;
  admin: boolean;
  /** Signed in by a cookie, which signing out removes. */
  session: boolean;
}
