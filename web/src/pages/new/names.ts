/** `Sales report.ipynb` becomes `Sales_report`. */
export const idFrom = (name: string) =>
  name
    .normalize('NFKD')
    .replace(/\p{M}|\.ipynb$/gu, '')
    .replace(/[^a-z\d.-]+/gi, '_')
    .replace(/^[_.]+|_$/g, '');

/** Keeps the extension, which selects the format, and drops the characters of globs and references. */
export function fileNameFrom(name: string) {
  const extension = /(\.\w+)?(\.gz)?$/i.exec(name)?.[0] ?? '';
  return (idFrom(name.slice(0, name.length - extension.length)) || 'upload') + extension;
}
