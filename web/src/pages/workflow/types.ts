import type { Workflow } from '../../api/types';

export interface Overview {
  workflow_id: string;
  active_version_id?: number;
  latest_version_id: number;
  default_version_id: number;
  latest_instance_id?: number;
  paused?: boolean;
  properties_snapshot: {
    owner?: string | { name: string };
    run_strategy?: { rule: string; workflow_concurrency: number };
  };
  nonterminal_instances?: { CREATED?: number; IN_PROGRESS?: number };
}

export interface Version {
  metadata: {
    workflow_version_id: number;
    create_time: number;
    version_author: string | { name: string };
  };
  workflow: Workflow;
  is_active: boolean;
}

export interface VersionSource {
  workflow_id: string;
  workflow_version_id: number;
  language: 'yaml' | 'python';
  text: string;
  name?: string;
  /** No source is stored, so the text is YAML made from the definition. */
  generated: boolean;
}

export interface Cell {
  status: string;
  attempts?: number;
  /** A loop or subworkflow that continued the work of an earlier run. */
  partial?: boolean;
  duration_ms?: number;
}

export interface GridRun {
  workflow_instance_id: number;
  status: string;
  create_time: number;
  start_time?: number;
  end_time?: number;
  due_time?: number;
  run_date?: string;
  /** A restart that kept some steps, so its duration is not that of a whole run. */
  partial?: boolean;
  cells: (Cell | null)[];
}

export interface Grid {
  workflow_id: string;
  median_ms?: number;
  page_info: { end_cursor?: string; has_next_page: boolean };
  steps: { step_id: string; type: string; median_ms?: number }[];
  runs: GridRun[];
}

/** The API gives a user as a name, or as an object with further members. */
export const nameOf = (user?: string | { name: string }) =>
  typeof user === 'object' ? user.name : user;

export const mediansOf = (grid?: Grid) =>
  new Map(grid?.steps.map((step) => [step.step_id, step.median_ms]));
