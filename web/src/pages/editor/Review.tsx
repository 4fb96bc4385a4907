import type { Finding, Workflow } from '../../api/types';
import { plural } from '../../lib/format';
import { outlineOf } from '../../lib/outline';
import { describeTrigger } from '../../lib/schedule';
import { typeWord, unwrapSteps } from '../../lib/steps';
import { Diff } from '../../ui/Diff';
import { Graph } from '../../ui/Graph';
import { Panel } from '../../ui/Panel';
import { Empty } from '../../ui/states';
import { TypeIcon } from '../../ui/TypeIcon';
import { findingsOf, fixOf, plainMessage, type CheckedText } from './validation';

interface FindingsProps {
  validation: CheckedText;
  /** Whether the text is still the one that was checked. */
  current: boolean;
  onShow: (place: Finding) => void;
  onFix: (text: string) => void;
}

export function Findings({ validation, current, onShow, onFix }: FindingsProps) {
  const findings = findingsOf(validation);
  return (
    <ul className="findings" aria-label="Errors and warnings">
      {findings.map((finding, i) => {
        const fix = fixOf(validation.text, finding);
        const isError = finding.severity === 'error';
        return (
          <li key={i}>
            <i
              className={`g ${isError ? 'fail' : 'hint'}`}
              role="img"
              aria-label={isError ? 'Error' : 'Warning'}
            />
            {finding.line && (
              <button className="btn quiet small" onClick={() => onShow(finding)}>
                line {finding.line}
              </button>
            )}
            <span>{plainMessage(finding)}</span>
            {fix && (
              <button
                className="btn small"
                disabled={!current}
                onClick={() => {
                  onFix(fix.text);
                  onShow(finding);
                }}
              >
                {fix.label}
              </button>
            )}
          </li>
        );
      })}
      {!findings.length && (
        <li>
          <i className="g ok" />
          <span>No errors. The dry run passed; nothing was started.</span>
        </li>
      )}
    </ul>
  );
}

export function Preview({ workflow, stale }: { workflow?: Workflow; stale: boolean }) {
  const { steps, edges } = outlineOf(unwrapSteps(workflow?.steps ?? []));
  const nodes = steps.map((step) => {
    const kind = step.steps
      ? `Loop, ${plural(step.steps.length, 'step')}`
      : (step.sub_type ?? typeWord(step.type));
    return {
      id: step.id,
      tag: step.tag,
      icon: <TypeIcon type={step.type} />,
      detail: step.job_template?.name ?? kind,
    };
  });
  return (
    <Panel title="Graph" aside={stale ? 'last valid version' : 'updates as you type'}>
      {nodes.length ? (
        <Graph label="Steps" nodes={nodes} edges={edges} grouped />
      ) : (
        <Empty title="No steps to draw yet" />
      )}
    </Panel>
  );
}

export function Changes({ validation }: { validation: CheckedText }) {
  const { definition, base_version_id, changes, warnings, unchanged } = validation;
  const summary = () => {
    if (!definition) return 'Changes appear here when the YAML is valid.';
    if (!base_version_id) return `A push creates the workflow ${definition.workflow.id}.`;
    return unchanged ? 'Nothing.' : 'A push stores a new version with the same values.';
  };
  return (
    <Panel
      title="What a push changes"
      aside={base_version_id && `against version ${base_version_id}`}
    >
      <div className="form changes" tabIndex={0}>
        {warnings.map((warning, i) => (
          <p key={i} className="why">
            Warning: {warning}.
          </p>
        ))}
        {!changes.length && <p className="soft">{summary()}</p>}
        {changes.map(({ kind, path, before, after }) => (
          <details key={path}>
            <summary>
              {kind} <code>{path.replace(/^(workflow|properties)\.|\.value$/g, '')}</code>
            </summary>
            <Diff before={before} after={after} />
          </details>
        ))}
        {definition?.workflow.time_triggers?.map((trigger, i) => (
          <p key={i} className="note">
            Starts: {describeTrigger(trigger, definition.workflow.calendar)}
            {(!trigger.interval || trigger.timezone) && ` (${trigger.timezone ?? 'UTC'})`}
          </p>
        ))}
      </div>
    </Panel>
  );
}
