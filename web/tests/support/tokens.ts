import { execFileSync } from 'node:child_process';
import { BIN, type Node } from './node';

export function makeToken(node: Node, user: string, ...more: string[]) {
  const words = [
    'token',
    'create',
    '--data',
    `${node.folder}/data`,
    '--purpose',
    'test',
    '-o',
    'json',
  ];
  const answer = execFileSync(`${BIN}/tutti`, [...words, '--for', user, ...more]);
  return (JSON.parse(String(answer)) as { token: string }).token;
}
