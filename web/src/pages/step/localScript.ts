import type { Params } from '../../api/types';
import { shellQuote } from '../../lib/cli';
import { toJson, valueText } from '../../lib/json';

/** Linux refuses longer variables; such a param is only in the file, as it is on the server. */
const VARIABLE_MAX_BYTES = 128_000;

const DEFAULT_SHELL = 'bash -euo pipefail';

/** A script that runs a shell step on the user's machine, with the params of one attempt. */
export function localScript(params: Params) {
  const values = Object.fromEntries(
    Object.entries(params).map(([name, param]) => [name, param.evaluated_result]),
  );
  const { script, command, interpreter, env = {}, working_dir, ...given } = values;
  const quote = (value: unknown) => shellQuote(valueText(value));
  const variables = Object.entries({ ...given, ...(env as object) }).filter(
    ([name, value]) =>
      /^[a-z_]\w*$/i.test(name) && new Blob([valueText(value)]).size < VARIABLE_MAX_BYTES,
  );
  const program =
    script === undefined
      ? [
          (Array.isArray(command) ? command : [...DEFAULT_SHELL.split(' '), '-c', command])
            .map(quote)
            .join(' '),
        ]
      : [
          `printf %s ${quote(script)} > "$TUTTI_FOLDER/script"`,
          `set -- ${quote(interpreter ?? /^#!\s*(.+)/.exec(valueText(script))?.[1] ?? DEFAULT_SHELL)}`,
          // Unless the whole string names a program, it has options.
          'command -v "$1" > /dev/null || set -- env -S "$1"',
          '"$@" "$TUTTI_FOLDER/script"',
        ];
  return [
    '#!/bin/sh',
    'TUTTI_FOLDER=$(mktemp -d) || exit',
    'export TUTTI_PARAMS="$TUTTI_FOLDER/params.json" TUTTI_OUTPUT="$TUTTI_FOLDER/output.json"',
    `printf %s ${quote(toJson(values))} > "$TUTTI_PARAMS"`,
    ...variables.map(([name, value]) => `export ${name}=${quote(value)}`),
    working_dir ? `cd ${quote(working_dir)} || exit` : 'cd "$TUTTI_FOLDER" || exit',
    ...program,
    '',
  ].join('\n');
}
