import { parseNumber, valueText } from '../../lib/json';

/** A whole number is a number. Anything else, and what stands in quotes, is a text. */
const readValue = (text: string) =>
  /^(0|-?[1-9]\d*)$/.test(text) ? parseNumber(text) : text.replace(/^"(.*)"$/, '$1');

/** Reads one `name=value` on each line, and throws if a line is something else. */
export function readSignalParams(text: string) {
  const params = new Map<string, string | number | bigint>();
  text.split('\n').forEach((line, i) => {
    if (!line.trim()) return;
    const [, name, value = ''] = /^([^=]+?)\s*=\s*(.*)$/.exec(line.trim()) ?? [];
    if (!name) throw new Error(`Line ${i + 1} is not name=value.`);
    if (params.has(name)) throw new Error(`Line ${i + 1} repeats ${name}.`);
    params.set(name, readValue(value));
  });
  return Object.fromEntries(params);
}

export const writeSignalParams = (params: Record<string, unknown>) =>
  Object.entries(params)
    .map(([name, value]) => {
      const text = valueText(value);
      return `${name}=${readValue(text.trim()) === value ? text : `"${text}"`}`;
    })
    .join('\n');
