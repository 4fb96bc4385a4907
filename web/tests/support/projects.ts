import type { Node } from './node';

/** Deploys YAML files, by path, to `sales` or `sales@staging`. `settings` go into `tutti.yaml`. */
export function deploy(node: Node, target: string, files: Record<string, string>, settings = {}) {
  const [name, environment] = target.split('@');
  const query = environment ? `?environment=${environment}` : '';
  return node.call('POST', `/projects/${name}/deployments${query}`, {
    project_file: JSON.stringify({ project: { name, ...settings } }),
    git: { sha: 'abc1234', branch: 'main' },
    documents: Object.entries(files).map(([path, text]) => ({ path, format: 'yaml', text })),
  });
}
