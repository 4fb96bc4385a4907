export interface Connection {
  name: string;
  kind: string;
  url: string;
  description?: string;
  max_steps?: number;
  options: Record<string, unknown>;
  modify_time: number;
  modified_by: string;
}
