/** The source or the target, as the form holds it. */
export interface Endpoint {
  kind: 'table' | 'query' | 'file' | 'spreadsheet';
  /** By the name of their entry in `copy.from` or `copy.to`. */
  values: Record<string, string>;
}

export type Side = 'from' | 'to';

export const KINDS: Record<Endpoint['kind'], string> = {
  table: 'Database table',
  query: 'SQL query',
  file: 'File (CSV, Excel, Parquet, JSON Lines)',
  spreadsheet: 'Google sheet',
};

export interface OptionSpec {
  name: string;
  label: string;
  placeholder?: string;
  isNumber?: boolean;
}

const SHEET = { name: 'sheet', label: 'Sheet' };
const CSV_OPTIONS: OptionSpec[] = [
  { name: 'format', label: 'Format', placeholder: 'csv, xlsx, parquet or jsonl' },
  { name: 'delimiter', label: 'Delimiter', placeholder: '; or tab' },
  { name: 'encoding', label: 'Encoding', placeholder: 'windows-1252' },
];
const QUOTING_OPTIONS: OptionSpec[] = [
  { name: 'quote', label: 'Quote character', placeholder: "' or none" },
  { name: 'escape', label: 'Escape character', placeholder: '\\' },
];
const DECIMAL = { name: 'decimal', label: 'Decimal separator', placeholder: '. or ,' };
const READING_OPTIONS: OptionSpec[] = [
  { name: 'date_format', label: 'Date format', placeholder: 'DD/MM/YYYY' },
  { name: 'timezone', label: 'Zone of timestamps', placeholder: 'Europe/Berlin' },
  { name: 'header_row', label: 'Header row', isNumber: true },
  { name: 'data_row', label: 'First data row', isNumber: true },
  { name: 'footer_rows', label: 'Footer rows', isNumber: true },
];

export function optionsOf(kind: Endpoint['kind'], side: Side): OptionSpec[] {
  const reading = side === 'from' ? READING_OPTIONS : [];
  const quoting = side === 'from' ? QUOTING_OPTIONS : [];
  if (kind === 'file') return [SHEET, ...CSV_OPTIONS, ...quoting, DECIMAL, ...reading];
  if (kind === 'spreadsheet') return side === 'from' ? [SHEET, DECIMAL, ...reading] : [SHEET];
  return [];
}

export function suitsConnection(kind: Endpoint['kind'], connectionKind: string) {
  if (kind === 'file') return ['s3', 'sftp'].includes(connectionKind);
  if (kind === 'spreadsheet') return connectionKind === 'gsheets';
  return !['s3', 'sftp', 'gsheets', 'spark', 'sc'].includes(connectionKind);
}

/** Only `${name}` refers to a parameter. Any other dollar sign is part of the value. */
const escapeDollars = (text: string) => text.replace(/\$(?!\{)/g, '$$$$');

/** The map `copy.from` or `copy.to`, without values left over from another kind. */
export function settingsOf({ kind, values }: Endpoint, side: Side) {
  const specs: OptionSpec[] = [
    { name: 'connection', label: '' },
    { name: kind === 'file' ? 'path' : kind, label: '' },
    ...optionsOf(kind, side),
  ];
  const settings: Record<string, string | number> = {};
  for (const { name, isNumber } of specs) {
    const text = values[name]?.trim();
    if (!text) continue;
    if (isNumber) settings[name] = Number(text);
    else settings[name] = name === 'query' ? text : escapeDollars(text);
  }
  return settings;
}

export const keyColumns = (text: string) =>
  text
    .split(',')
    .map((name) => escapeDollars(name.trim()))
    .filter(Boolean);
