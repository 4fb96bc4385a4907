export interface Token {
  id: string;
  user: string;
  groups: string[];
  purpose: string;
  admin: boolean;
  speaks_for_others: boolean;
  session: boolean;
  created_by: string;
  created_at: number;
  expires_at: number;
}

/** The token of a service or of executors. */
export interface Client {
  id: string;
  name: string;
  created_by: string;
  create_time: number;
  executor?: boolean;
}

export interface Source {
  signal: string;
  type: string;
  owner: string;
  description?: string;
  settings: Record<string, unknown>;
  trusted: boolean;
  every_ms?: number;
  timeout_ms?: number;
  from?: string;
  health: string;
  message?: string;
  error?: string;
  last_event_time?: number;
  unreadable_count: number;
  unreadable?: { id: string; error: string }[];
}

export interface SourceTest {
  ok: boolean;
  error?: string;
  more: boolean;
  events: { params: Record<string, unknown> }[];
  unreadable: { id: string; error: string }[];
}

export interface Sink {
  name: string;
  format: string;
  url: string;
  secret?: string;
  headers: Record<string, unknown>;
  workflows: string[];
  iterations: boolean;
  health?: string;
  error?: string;
  lag?: number;
  delivered_count?: number;
  missed_count?: number;
}

export interface Breakpoint {
  workflow_id: string;
  step_id: string;
  create_time: number;
  created_by: string;
}

export interface JobTemplate {
  metadata: {
    owner: string | { name: string };
    status: string;
    support: string;
    test_workflows?: string[];
    git_info?: unknown;
  };
  definition: { job_type: string; step_type: string; version: string; description?: string };
}

export interface Backup {
  name: string;
  time: number;
  incremental: boolean;
  written_bytes: number;
  missing_blobs: number;
}

export interface BackupStatus {
  paused: boolean;
  continuous?: {
    node: number;
    to: string;
    interval_ms: number;
    retention_ms: number;
    last_backup_time?: number;
    error?: string;
  };
  task?: {
    id: string;
    kind: 'backup' | 'verify';
    state: 'running' | 'succeeded' | 'failed';
    start_time: number;
    to?: string;
    error?: string;
    replicas?: number;
    problems?: string[];
  };
}

export interface AuditEntry {
  id: number;
  time: number;
  user: string;
  via: string;
  from: string;
  method: string;
  path: string;
  detail: string;
  right: string;
  outcome: 'done' | 'refused' | 'failed';
  status: number;
}
