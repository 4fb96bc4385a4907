import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { ApiError, get } from '../../api/client';
import { recordsIn } from '../../lib/json';
import type { Target } from '../new/jobForm';
import { keysIn, textIn, type Keys } from '../new/yamlPatch';
import { readDataReport } from '../results/dataReport';
import { usePreview, type Load, type Preview } from './usePreview';

/** The plan for an existing table also lists the columns that it has. */
function createsTarget(artifact?: Keys) {
  const { columns, column_count } = keysIn(artifact?.plan);
  const added = recordsIn(columns).filter(({ action }) => action === 'add');
  return added.length > 0 && added.length === column_count;
}

/** A condition with a param selects other rows in each run, so they are not counted. */
function countQuery({ mode, where }: Target) {
  const isConstant = where && !/(?<![:\w]):[a-z_]/i.test(where);
  const matching = isConstant ? `, count(CASE WHEN (${where}\n) THEN 1 END) AS matching` : '';
  // The other modes delete nothing, and need only the table's name in the catalog.
  const filter = mode === 'replace' ? '' : ' WHERE 1 = 0';
  return `SELECT count(*) AS total${matching} FROM IDENTIFIER(:target_table)${filter}`;
}

/** Only the dataset has the writers of other connections, and an environment has only the signal. */
async function findEntry({ connection, name }: Target, artifact: Keys = {}) {
  const table = name.toLowerCase().replace(/^(public|main|dbo)\./, '');
  const datasets = recordsIn(artifact.reads)
    .filter((each) => `.${textIn(each.name).toLowerCase()}`.endsWith(`.${table}`))
    .map((each) => `dataset:${textIn(each.namespace)}/${textIn(each.name)}`);
  for (const focus of [...datasets, `signal:table:${connection}/${table}`]) {
    try {
      return await get('/catalog/entry', { focus });
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 404)) throw error;
    }
  }
  return null;
}

/** The rows and the catalog entry of a target. They are read once, after the first plan. */
export function useTargetState({ workflow, request }: Load, target: Target, plan: Preview) {
  const [hasPlanned, setPlanned] = useState(false);
  if (!hasPlanned && !plan.busy) setPlanned(true);
  const [isNew, setNew] = useState(false);
  if (!isNew && target.isTable && createsTarget(plan.artifact)) setNew(true);
  const counting = usePreview(
    target.isTable &&
      hasPlanned &&
      !isNew && {
        workflow,
        request: {
          from: { connection: target.connection, query: countQuery(target) },
          copy: { params: { target_table: target.name } },
          params: request.params,
        },
      },
  );
  const isCounted = hasPlanned && !counting.busy;
  const catalog = useQuery({
    enabled: isCounted && target.isTable,
    queryKey: ['target', target],
    queryFn: () => findEntry(target, counting.artifact),
    gcTime: 0,
  });
  const [total, matching] = readDataReport(counting.artifact).preview?.rows[0]?.map(Number) ?? [];
  return {
    busy: !isCounted || catalog.isLoading,
    isNew,
    total,
    matching,
    entry: catalog.data,
    error: counting.error ?? catalog.error,
  };
}

export type TargetState = ReturnType<typeof useTargetState>;
