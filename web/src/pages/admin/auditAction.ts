import type { AuditEntry } from '../../api/types';

/** By method and first segment. Routes that end in an action name their own verb. */
const VERBS: Record<string, string> = {
  'POST workflows': 'push',
  'POST grants': 'grant',
  'DELETE grants': 'revoke',
  'POST tokens': 'create',
  'DELETE tokens': 'revoke',
  'POST signals': 'send',
  'POST session': 'start',
  'DELETE session': 'end',
  'POST backups': 'start',
  'POST bulk-actions': 'start',
  'POST shell': 'run',
  'POST projects': 'create',
  'POST clients': 'create',
  'POST trials': 'start',
  'POST hooks': 'call',
};
const METHODS: Record<string, string> = { GET: 'view', HEAD: 'view', DELETE: 'delete' };
const NOUNS = new Map([
  ['grants', 'role'],
  ['tag-permits', 'concurrency limit'],
  ['shell', 'admin command'],
  ['audit', 'audit log'],
]);

function decode(segment: string) {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

/** A request as a verb and an object, such as "Push workflow" and "sales". */
export function auditAction({
  method,
  path,
  detail,
  right,
}: Pick<AuditEntry, 'method' | 'path' | 'detail' | 'right'>) {
  const route = path
    .replace(/^\/(api\/v3\/)?(cluster\/(?=nodes\/))?/, '')
    .replace(
      /^(cluster|backups|executors\/[^/]+)\/(resume|verify-replicas|drain|uncordon)$/,
      '$1/actions/$2',
    )
    .replace(/^cluster\/ca\/rotate$/, 'certificate-authority/actions/rotate')
    .replace(/^(projects\/[^/]+)\/deployments$/, method === 'POST' ? '$1/actions/deploy' : '$&');
  const [, target = route, action] = /^(.*)\/actions\/([^/]+)(?:\/yaml)?$/.exec(route) ?? [];
  const [root = '', name, ...rest] = (
    method === 'POST' && !action ? target.replace(/^([^/]+)\/yaml$/, '$1') : target
  )
    .split('/')
    .map(decode);
  const fields = new Map(
    [...detail.matchAll(/(\w+)=("(?:\\.|[^"\\])*"|\S*)/g)].map(([, key, value]) => [key, value]),
  );
  const noun = NOUNS.get(root) ?? root.replace(/s$/, '').replaceAll('-', ' ');
  const verb =
    action ?? (rest.length ? undefined : VERBS[`${method} ${root}`]) ?? METHODS[method] ?? 'set';
  const dryRun = fields.get('dry_run') === 'true' ? 'Dry run: ' : '';
  const environment = fields.has('environment') ? `In ${fields.get('environment')}: ` : '';
  const heading = (subject: string) =>
    `${environment}${dryRun}${verb.charAt(0).toUpperCase()}${verb.slice(1)} ${subject}`;

  if (root === 'grants' && fields.has('subject'))
    return {
      action: heading(noun),
      object:
        `${fields.get('role') ?? ''} on ${fields.get('scope')} for ${fields.get('subject')}`.trim(),
    };
  if (name === 'steps' && rest[0] === 'breakpoints')
    return { action: heading('breakpoint'), object: rest[1] ?? scopeName(right, 'workflow') };
  const owner =
    name ??
    ['name', 'workflow', 'job_type', 'tag', 'purpose']
      .map((key) => fields.get(key))
      .find(Boolean) ??
    scopeName(right, root === 'sources' ? 'signal' : noun);
  // The rest has pairs such as `instances/3`, and may end with a part such as `note`.
  const parts = rest.flatMap((part, i) =>
    i % 2 ? [] : rest[i + 1] ? `${part.replace(/(?<!ie)s$/, '')} ${rest[i + 1]}` : part,
  );
  return { action: heading([...parts.toReversed(), noun].join(' of ')), object: owner };
}

const scopeName = (permissions: string, kind: string) =>
  [...permissions.matchAll(/(\w+):([^\s,]+)/g)].find((match) => match[1] === kind)?.[2];
