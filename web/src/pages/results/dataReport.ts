import { isRecord, recordsIn, valueText } from '../../lib/json';
import type { DataReport, DbtModel, Preview } from './types';

const text = (value: unknown) => (value == null ? '' : valueText(value));
const number = (value: unknown) => (typeof value === 'number' ? value : undefined);

function readPreview(value: unknown): Preview | undefined {
  if (!isRecord(value)) return undefined;
  const columns = recordsIn(value.columns).map(({ name, type }) => ({
    name: text(name),
    type: text(type),
  }));
  const rows = (Array.isArray(value.rows) ? value.rows : [])
    .filter(Array.isArray)
    .map((row) => columns.map((_, i) => (row[i] == null ? null : text(row[i]))));
  return columns.length ? { columns, rows, truncated: value.truncated === true } : undefined;
}

const readModel = (model: Record<string, unknown>): DbtModel => ({
  name: text(model.name),
  type: text(model.type),
  status: text(model.status),
  message: text(model.message),
  seconds: number(model.seconds),
  rows_affected: number(model.rows_affected),
});

/** Any step can write the artifact `tutti_data`, so its shape is not taken for granted. */
export function readDataReport(artifact: unknown): DataReport {
  if (!isRecord(artifact)) return {};
  const models = recordsIn(artifact.models).map(readModel);
  return {
    row_count: number(artifact.row_count),
    preview: readPreview(artifact.preview),
    models: models.length ? models : undefined,
    model_count: number(artifact.model_count),
  };
}
