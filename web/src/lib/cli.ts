import { ENVIRONMENT } from './scope';

export const shellQuote = (word: string) =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** A name that `tutti` must not take for an option. No option may follow it. */
export const operand = (name: string) => (name.startsWith('-') ? ['--', name] : [name]);

type Word = string | number | false | null | undefined;

/** A `tutti` command that is safe to paste into a shell. Absent and empty words are left out. */
export function unscopedCli(...words: Word[]) {
  const given = words.filter((word) => word || word === 0);
  return ['tutti', ...given.map(String).map(shellQuote)].join(' ');
}

/** The same, for the selected environment. */
export function cli(...words: Word[]) {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return unscopedCli(
    ...words.slice(0, end),
    ENVIRONMENT && '--env',
    ENVIRONMENT,
    ...words.slice(end),
  );
}
