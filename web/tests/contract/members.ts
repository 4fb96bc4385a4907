// The type check fails here if a page reads a member that the API does not have.
import type { Caller, Progress, Reason, Iteration, Workflow } from '../../src/api/types';
import type { Grant } from '../../src/api/permissions';
import type * as Admin from '../../src/pages/admin/types';
import type { Approval } from '../../src/pages/approvals/types';
import type {
  Backfill,
  BackfillPreview,
  Calendar,
  StaleRuns,
} from '../../src/pages/calendar/types';
import type { ExecutorList } from '../../src/pages/cluster/Executors';
import type { Cluster, NodeStatus, Tag } from '../../src/pages/cluster/model';
import type { StepType } from '../../src/pages/cluster/Workers';
import type { Connection } from '../../src/pages/connections/types';
import type { Validation } from '../../src/pages/editor/validation';
import type {
  Attention,
  Causes,
  DelayHistory,
  ListedRun,
  Starts,
} from '../../src/pages/home/types';
import type { MergedLog } from '../../src/pages/instance/RunLog';
import type { ListedWorkflow } from '../../src/pages/list/WorkflowTable';
import type { Failures } from '../../src/pages/loop/types';
import type { FileList } from '../../src/pages/results/types';
import type { Attempt, RunDetails } from '../../src/pages/run/types';
import type { Secret } from '../../src/pages/secrets/types';
import type { Lineage } from '../../src/pages/signals/lineage';
import type { Grid, Overview, Version, VersionSource } from '../../src/pages/workflow/types';
import type { components } from './openapi';

type Api = components['schemas'];
type Item<T> = T extends (infer Element)[] ? Item<Element> : NonNullable<T>;

/** The members of `Ours`, at any depth, that `Theirs` lacks. Maps and free objects pass. */
type Extra<Ours, Theirs> = [keyof Theirs] extends [never]
  ? never
  : [Ours] extends [object]
    ? string extends keyof Ours
      ? never
      : {
          [Key in keyof Ours & string]: Key extends keyof Theirs
            ? `${Key}.${Extra<Item<Ours[Key]>, Item<Theirs[Key]>>}`
            : Key;
        }[keyof Ours & string]
    : never;

type None<Members extends never> = Members;

export type Checks = [
  None<Extra<Caller, Api['Caller']>>,
  None<Extra<Grant, Api['Grant']>>,
  None<Extra<Tag, Api['TagUse']>>,
  None<Extra<ExecutorList, Api['ExecutorList']>>,
  None<Extra<Admin.Token, Api['LoginToken']>>,
  None<Extra<Admin.Client, Api['Client']>>,
  None<Extra<Admin.Source, Api['Source']>>,
  None<Extra<Admin.SourceTest, Api['SourceTest']>>,
  None<Extra<Admin.Sink, Api['Sink']>>,
  None<Extra<Admin.JobTemplate, Api['JobTemplate']>>,
  None<Extra<Admin.Backup, Api['Backup']>>,
  None<Extra<Admin.BackupStatus, Api['BackupStatus']>>,
  None<Extra<Admin.AuditEntry, Api['AuditEntry']>>,
  None<Extra<Progress, Api['Progress']>>,
  None<Extra<Reason, Api['Reason']>>,
  None<Extra<Iteration, Api['Iteration']>>,
  None<Extra<Workflow, Api['Workflow']>>,
  None<Extra<Cluster, Api['Cluster']>>,
  None<Extra<StepType, Api['WorkerStepType']>>,
  None<Extra<NodeStatus, Api['Node']>>,
  None<Extra<Omit<Validation, 'text'>, Api['Validation']>>,
  None<Extra<Attention, Api['Attention']>>,
  None<Extra<Causes, Api['FailureCauses']>>,
  None<Extra<Approval, Api['Approval']>>,
  None<Extra<Calendar, Api['Calendar']>>,
  None<Extra<StaleRuns, Api['StaleRunList']>>,
  None<Extra<Backfill, Api['StoredBackfill']>>,
  None<Extra<BackfillPreview, Api['Backfill']>>,
  None<Extra<DelayHistory, Api['MetricHistory']>>,
  None<Extra<ListedRun, Api['RunSummary']>>,
  None<Extra<Starts, Api['PlannedStarts']>>,
  None<Extra<ListedWorkflow, Api['WorkflowListEntry']>>,
  None<Extra<Failures, Api['LoopFailures']>>,
  None<Extra<Attempt, Api['StepInstance']>>,
  None<Extra<RunDetails, Api['WorkflowInstance']>>,
  None<Extra<Lineage, Api['Lineage']>>,
  None<Extra<Grid, Api['Grid']>>,
  None<Extra<Overview, Api['WorkflowOverviewResponse']>>,
  None<Extra<Version, Api['WorkflowDefinition']>>,
  None<Extra<VersionSource, Api['VersionSource']>>,
  None<Extra<MergedLog, Api['RunLog']>>,
  None<Extra<FileList, Api['StepFiles']>>,
  None<Extra<Connection, Api['Connection']>>,
  None<Extra<Secret, Api['Secret']>>,
];
