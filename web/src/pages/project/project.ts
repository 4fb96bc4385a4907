import { segment } from '../../api/routes';
import { SCOPE } from '../../lib/scope';

export const PROJECT_ROUTE = `/projects/${segment(SCOPE.project)}` as const;
/** The owner of the project's workflows, and the scope of its roles. */
export const PROJECT_OWNER = `project:${SCOPE.project}`;
