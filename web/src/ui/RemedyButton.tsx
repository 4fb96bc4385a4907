import { send } from '../api/client';
import type { Permission } from '../api/permissions';
import { instancePath } from '../api/routes';
import type { Progress, Reason, Remedy } from '../api/types';
import type { Question } from '../lib/feedback';
import { ActionButton } from './actions';
import { reviewAction, type Shown } from './plan/RunActionDialog';
import { ResumeButton } from './Resume';

export const LIMIT_EFFECT =
  'The new limit applies to all workflows with this tag until it is changed again. The current limit may be protecting another system.';

/** What to confirm before an action that has no plan. Resuming needs no confirmation. */
function questionFor({ label, path }: Remedy, subject: string): Question | undefined {
  const question = (text: string) => ({ title: `${label}?`, text, verb: label });
  if (path.endsWith('/actions/resume')) return undefined;
  if (path.endsWith('/actions/bypass'))
    return question(
      `${subject} starts without the signals that it waits for, so its input data may be missing. To start it with its input, send the signal instead.`,
    );
  if (path.endsWith('/actions/unblock'))
    return question(
      'The failed runs stay failed, and the queued runs start without their results.',
    );
  if (path.endsWith('/tag-permits')) return question(LIMIT_EFFECT);
  return question(`This changes ${subject} and cannot be undone.`);
}

function permissionFor({ path }: Remedy): Permission | undefined {
  if (path.endsWith('/tag-permits')) return ['edit', 'cluster'];
  // The iterations of a loop have generated IDs, on which no role is granted.
  const workflow = /\/workflows\/(?:steps\/breakpoints\/)?(?!maestro_|steps\/)([^/]+)\//.exec(
    path,
  )?.[1];
  return workflow ? ['run', `workflow:${workflow}`] : undefined;
}

type ShownRun = Pick<Progress, 'workflow_id' | 'workflow_instance_id'> & Partial<Progress>;

/** A remedy can also be for an iteration or a subworkflow, of which the page shows no run. */
function shownFor({ path }: Remedy, run?: ShownRun): Shown {
  const rest = run && path.split(`${instancePath(run)}/`)[1];
  if (!rest) return {};
  const step = run.steps?.find(({ step_id }) => rest.startsWith(`steps/${step_id}/`));
  return { expected_run_id: run.workflow_run_id, expected_attempt_id: step?.attempt || undefined };
}

/** The button for the action that the server proposes. `subject` names what it applies to. */
export function RemedyButton({
  remedy,
  subject,
  run,
}: {
  remedy: Pick<Reason, 'action' | 'command'>;
  subject: string;
  run?: ShownRun;
}) {
  const { action, command } = remedy;
  if (!action) return null;
  const { label, method, path, body } = action;
  const paused = /\/workflows\/([^/]+)\/actions\/resume$/.exec(path)?.[1];
  if (paused) return <ResumeButton id={paused} className="small" />;
  const done = () => `${label}: done for ${subject}`;
  const planned = /\/actions\/(restart|retry|skip|stop|kill)$/.exec(path)?.[1];
  const question = planned ? undefined : questionFor(action, subject);
  const review = () =>
    reviewAction({
      title: `${label}: ${subject}`,
      verb: label,
      shown: shownFor(action, run),
      send: ({ query, signal }, restart) =>
        send(method, path, {
          query: { ...query },
          body: planned === 'restart' ? { ...body, ...restart } : body,
          signal,
        }),
      done,
    });
  const apply = async () => {
    const isChecked = path.endsWith('/actions/bypass');
    await send(method, path, { body, query: isChecked ? { ...shownFor(action, run) } : undefined });
    return done();
  };
  return (
    <ActionButton
      label={question ? `${label}…` : label}
      // The command for a signal sends it, while the action bypasses it.
      cli={path.endsWith('/actions/bypass') ? undefined : command}
      className="small"
      requires={permissionFor(action)}
      confirm={question}
      run={planned ? review : apply}
    />
  );
}
