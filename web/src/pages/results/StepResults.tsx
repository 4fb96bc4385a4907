import { stepPath } from '../../api/client';
import { useAtState } from '../run/queries';
import type { Attempt } from '../run/types';
import { readDataReport } from './dataReport';
import { DataTables } from './DataTables';
import { Results } from './Results';
import type { FileList } from './types';

export function StepResults({ attempt }: { attempt: Attempt }) {
  const { step_id: step, step_attempt_id: number, runtime_state: state } = attempt;
  const files = useAtState<FileList>(
    !!state.end_time && `${stepPath(attempt, step)}/files`,
    state.status,
    { attempt: number },
  );
  const report = readDataReport(attempt.artifacts?.tutti_data);
  const table = {
    step,
    title: report.models ? 'dbt results' : 'Preview',
    content: <DataTables report={report} />,
  };
  return <Results query={files} tables={(report.preview ?? report.models) ? [table] : []} />;
}
