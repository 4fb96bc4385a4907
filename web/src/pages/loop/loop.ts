import type { IterationStatuses } from '../../api/types';

export interface Loop extends Omit<IterationStatuses, 'statuses'> {
  /** One code for each iteration; iteration 1 has index 0. */
  cells: Uint8Array;
}
