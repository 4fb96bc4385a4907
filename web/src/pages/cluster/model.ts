import { plural } from '../../lib/format';
import type { Kind } from '../../lib/status';

interface Gauges {
  uptime_ms: number;
  processor_ms: number;
  resident_bytes: number;
  memory_limit_bytes: number;
  free_disk_bytes: number;
}

export interface NodeStatus extends Gauges {
  node: number;
  http: string;
  version: string;
  in_cluster: boolean;
  shards: number;
  shards_serving: number;
  process_slots: number;
  process_slots_taken: number;
  trouble?: string;
  disk: {
    store_bytes: number;
    step_logs_bytes: number;
    largest_workflows: { workflow_id: string; bytes: number }[];
  };
}

export interface Member extends Partial<Gauges> {
  node: number;
  mode: 'active' | 'cordoned' | 'draining' | 'leaving';
  up: boolean;
  read_only: boolean;
  address?: string;
  http: string;
  version: string;
  labels: string[];
  zone?: string;
  leads: number;
  replicas: number;
  jobs: number;
  job_slots: number;
  why?: string;
}

export interface Cluster {
  node: number;
  encrypted?: boolean;
  replicas_wanted: number;
  nodes: Member[];
  warnings: string[];
  shards: {
    total: number;
    serving: number;
    copies_min: number;
    moving: number;
    incomplete: number[];
    leaders: (number | null)[];
  };
}

export interface Tag {
  tag: string;
  max_allowed?: number;
  running: number;
  waiting: number;
}

/** Such a tag stands for a limit in a definition, and changes with it. */
export const isDefinedByWorkflow = ({ tag }: Tag) => tag.startsWith('maestro_');

/** Describes a node that is alone in the terms of a cluster. */
export function clusterOfOne(x: NodeStatus): Cluster {
  return {
    node: x.node,
    replicas_wanted: 1,
    warnings: [],
    nodes: [
      {
        ...x,
        mode: 'active',
        up: true,
        read_only: !!x.trouble,
        labels: [],
        leads: x.shards_serving,
        replicas: x.shards,
        jobs: x.process_slots_taken,
        job_slots: x.process_slots,
      },
    ],
    shards: {
      total: x.shards,
      serving: x.shards_serving,
      copies_min: 1,
      moving: 0,
      incomplete: [],
      leaders: [],
    },
  };
}

export function headline({ nodes, shards: { total, serving, incomplete } }: Cluster) {
  if (serving < total) return `${plural(total - serving, 'shard has', 'shards have')} no leader`;
  if (nodes.length && nodes.every((x) => x.read_only)) return 'No new work is accepted';
  if (incomplete.length)
    return `${plural(incomplete.length, 'shard is', 'shards are')} under-replicated`;
  return total === 1 ? 'The shard is healthy' : `All ${total} shards are healthy`;
}

export function stateOf(x: Member): [Kind, string] {
  if (!x.up) return ['fail', 'Unreachable'];
  if (x.read_only) return ['fail', 'Read-only'];
  if (x.mode === 'leaving') return ['run', 'Leaving'];
  if (x.mode === 'draining') return x.leads + x.jobs ? ['run', 'Draining'] : ['pause', 'Drained'];
  return x.mode === 'cordoned' ? ['pause', 'Cordoned'] : ['ok', 'Active'];
}
