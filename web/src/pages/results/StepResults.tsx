import { stepPath } from '../../api/routes';
import type { StepInstance } from '../../api/types';
import { useAtState } from '../run/queries';
import { readDataReport } from './dataReport';
import { DataTables } from './DataTables';
import { Results } from './Results';

export function useStepResults(attempt?: StepInstance) {
  const files = useAtState(
    !!attempt?.runtime_state.end_time && `${stepPath(attempt, attempt.step_id)}/files`,
    attempt?.runtime_state.status ?? '',
    { attempt: String(attempt?.step_attempt_id) },
  );
  const report = readDataReport(attempt?.artifacts?.tutti_data);
  const hasTable = !!(report.preview ?? report.models);
  return {
    files,
    report,
    hasTable,
    hasResults: hasTable || !!files.data?.files.length || files.isError,
  };
}

export function StepResults({ attempt }: { attempt: StepInstance }) {
  const { files, report, hasTable } = useStepResults(attempt);
  const table = {
    step: attempt.step_id,
    title: report.models ? 'dbt results' : 'Preview',
    content: <DataTables report={report} />,
  };
  return <Results query={files} tables={hasTable ? [table] : []} />;
}
