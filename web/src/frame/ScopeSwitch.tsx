import { useEffect } from 'react';
import { useEnvironments, useProjects } from '../api/projects';
import { renewAll } from '../api/queries';
import { hasEnvironments } from '../api/scoping';
import { ENVIRONMENT, parseScope, PROJECT_PAGE, SCOPE, switchScope } from '../lib/scope';
import { browserHistory } from '../lib/url';

/** The full names of the projects and environments to which the user can switch. */
export function useScopeNames() {
  const projects = useProjects().data?.elements ?? [];
  const environments = useEnvironments().data?.elements ?? [];
  const distinct = (names: string[]) => [...new Set(names)].filter(Boolean).sort();
  return {
    projects: distinct([
      SCOPE.project,
      ...projects.map(({ name }) => name),
      ...environments.map(({ project }) => project),
    ]),
    environments: distinct([ENVIRONMENT, ...environments.map(({ name }) => name)]),
  };
}

/** Opens the same section in another scope. The object on the page may not exist there. */
export function switchTo(name: string) {
  const page = browserHistory().location.pathname.replace(/^\/(w|edit)\/.*/, '/w');
  const section = page.replace(/^\/s\/.*/, '/s');
  switchScope(
    parseScope(name),
    !name && page.startsWith(PROJECT_PAGE) ? '/admin/projects' : section,
  );
}

export function ScopeSwitch() {
  const { projects, environments } = useScopeNames();
  const needsFilter = !SCOPE.project && environments.length > 0;
  useEffect(() => {
    if (!needsFilter || hasEnvironments.get()) return;
    hasEnvironments.set(true);
    renewAll();
  }, [needsFilter]);
  if (!projects.length) return null;
  const prefix = SCOPE.project && `${SCOPE.project}@`;
  return (
    <div className="scope">
      <select
        className="field"
        aria-label="Project"
        value={SCOPE.project}
        onChange={({ target }) => switchTo(target.value)}
      >
        <option value="">All projects</option>
        {projects.map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      <select
        className={`field ${ENVIRONMENT && 'environment'}`}
        aria-label="Environment"
        value={ENVIRONMENT}
        onChange={({ target }) => switchTo(target.value || SCOPE.project)}
      >
        <option value="">Production</option>
        {environments
          .filter((name) => name.startsWith(prefix))
          .map((name) => (
            <option key={name} value={name}>
              {name.slice(prefix.length)}
            </option>
          ))}
      </select>
    </div>
  );
}
