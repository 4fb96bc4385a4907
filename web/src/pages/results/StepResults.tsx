import { stepPath } from '../../api/routes';
import type { StepInstance } from '../../api/types';
import { useAtState } from '../run/queries';
import { readDataReport } from './dataReport';
import { DataTables } from './DataTables';
import { Results } from './Results';

export function StepResults({ attempt }: { attempt: StepInstance }) {
  const { step_id: step, step_attempt_id: number, runtime_state: state } = attempt;
  const files = useAtState(!!state.end_time && `${stepPath(attempt, step)}/files`, state.status, {
    attempt: String(number),
  });
  const report = readDataReport(attempt.artifacts?.tutti_data);
  const table = {
    step,
    title: report.models ? 'dbt results' : 'Preview',
    content: <DataTables report={report} />,
  };
  return <Results query={files} tables={(report.preview ?? report.models) ? [table] : []} />;
}
