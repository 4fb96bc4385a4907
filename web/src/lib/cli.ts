export const shellQuote = (word: string) =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** A name that `tutti` must not take for an option. No option may follow it. */
export const operand = (name: string) => (name.startsWith('-') ? ['--', name] : [name]);

/** A `tutti` command that is safe to paste into a shell. Absent and empty words are left out. */
export function cli(...words: (string | number | false | null | undefined)[]) {
  const given = words.filter((word) => word || word === 0);
  return ['tutti', ...given.map(String).map(shellQuote)].join(' ');
}
