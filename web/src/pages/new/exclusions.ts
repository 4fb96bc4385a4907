import exclusions from '../../../../config/bundle_exclusions.json';

function matches(pattern: string, name: string) {
  const literals = pattern.split('*').map((part) => part.replace(/\W/g, '\\$&'));
  return new RegExp(`^${literals.join('.*')}$`, 's').test(name);
}

/** Whether all packers leave out a file with this name. The last pattern that matches decides. */
export const isExcluded = (name: string) =>
  [exclusions.generated, exclusions.credentials].some(
    (patterns) =>
      patterns.findLast((pattern) => matches(pattern.replace(/^!/, ''), name))?.startsWith('!') ===
      false,
  );
