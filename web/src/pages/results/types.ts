export interface Preview {
  columns: { name: string; type?: string }[];
  rows: (string | null)[][];
  truncated?: boolean;
}

export interface DbtModel {
  name: string;
  type?: string;
  status: string;
  message?: string;
  seconds?: number;
  rows_affected?: number;
}

/** The artifact `tutti_data`. */
export interface DataReport {
  row_count?: number;
  preview?: Preview;
  models?: DbtModel[];
  /** Larger than the length of `models` if the step kept only the first ones. */
  model_count?: number;
}
