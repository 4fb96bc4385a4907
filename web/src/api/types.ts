// The schemas of the server's OpenAPI document, under their names there. `npm run types` writes them.
import type { BreakpointPage, PageInfo, RunReference } from '../../generated/openapi';

export type * from '../../generated/openapi';

export type { Error as MaestroError } from '../../generated/openapi';

export type Breakpoint = BreakpointPage['elements'][number];

export type RunRef = Pick<RunReference, 'workflow_id' | 'workflow_instance_id' | 'workflow_run_id'>;

/** What the pages of all lists have in common. */
export interface Paged<T> {
  page_info: PageInfo;
  elements: T[];
}
