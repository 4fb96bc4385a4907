import { expect, test } from 'vitest';
import { keepEnvironment, pageEnvironment } from './environment';

test.each([
  ['/w?env=a@b', '/cluster', '/cluster?env=a%40b'],
  ['/w/env--a--b.a.load/1', '/runs?q=x#top', '/runs?q=x&env=a%40b#top'],
  ['/s?focus=signal%3Aenv--a--b.ready', '/', '/?env=a%40b'],
  ['/new?workflow=env--a--b.a.load', '/w', '/w?env=a%40b'],
  ['/w?env=a@b', '/w/a.load', '/w/a.load?env=a%40b'],
  ['/w?env=a@b', '/w/env--a--b.a.load', '/w/env--a--b.a.load'],
  ['/w?env=a@b', '/w?env=a@c', '/w?env=a@c'],
  ['/w', '/move', '/move'],
])('at %s, a link to %s opens %s', (current, target, expected) =>
  expect(keepEnvironment(target, current)).toBe(expected),
);

test.each(['/move', '/new/Sql', '/edit', '/admin/sources', '/w/a.load/1', '/s/ready'])(
  '%s changes production, whatever is selected',
  (path) => expect(pageEnvironment(`${path}?env=a@b`)).toBe(''),
);

test.each(['/', '/w/', '/s', '/runs?workflow=a.load', '/secrets', '/w/maestro_foreach_x/1'])(
  '%s opens in any environment',
  (href) => expect(pageEnvironment(href)).toBeUndefined(),
);
