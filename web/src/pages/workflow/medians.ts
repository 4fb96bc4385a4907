import type { Grid } from '../../api/types';

export const mediansOf = (grid?: Grid) =>
  new Map(grid?.steps.map((step) => [step.step_id, step.median_ms]));
