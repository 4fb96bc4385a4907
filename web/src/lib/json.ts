import { parse, stringify } from 'lossless-json';

/** A LONG has 64 bits. One that a number would round becomes a bigint. */
export const parseNumber = (text: string) =>
  /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);

export const parseJson = (text: string): unknown =>
  /\d{16}/.test(text) ? parse(text, null, parseNumber) : JSON.parse(text);

export const toJson = (value: unknown, indent?: number) => stringify(value, null, indent) ?? '';

/** A text as it is, any other value as JSON. */
export const valueText = (value: unknown) =>
  typeof value === 'string' || Number.isFinite(value) ? String(value) : toJson(value);

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The objects in a value that should be a list of them. */
export const recordsIn = (value: unknown) => (Array.isArray(value) ? value.filter(isRecord) : []);
