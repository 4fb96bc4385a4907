import { send } from '../api/client';
import type { Permission } from '../api/permissions';
import type { Reason, Remedy } from '../api/types';
import type { Question } from '../lib/feedback';
import { ActionButton } from './actions';
import { ResumeButton } from './Resume';

export const SKIP_EFFECT =
  'The step counts as complete although it did not do its work. Downstream steps run without its outputs, and the run can end as Succeeded.';
export const LIMIT_EFFECT =
  'The new limit applies to all workflows with this tag until it is changed again. The current limit may be protecting another system.';

/** What to confirm. Only an action that continues a run as it was defined needs no confirmation. */
function questionFor({ label, path }: Remedy, subject: string): Question | undefined {
  const question = (text: string) => ({ title: `${label}?`, text, verb: label });
  if (/\/actions\/(restart|resume|retry)$/.test(path)) return undefined;
  if (path.endsWith('/actions/bypass'))
    return question(
      `${subject} starts without the signals that it waits for, so its input data may be missing. To start it with its input, send the signal instead.`,
    );
  if (path.endsWith('/actions/skip')) return question(SKIP_EFFECT);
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

/** The button for the action that the server proposes. `subject` names what it applies to. */
export function RemedyButton({
  remedy,
  subject,
}: {
  remedy: Pick<Reason, 'action' | 'command'>;
  subject: string;
}) {
  const { action, command } = remedy;
  if (!action) return null;
  const { label, method, path, body } = action;
  const paused = /\/workflows\/([^/]+)\/actions\/resume$/.exec(path)?.[1];
  if (paused) return <ResumeButton id={paused} className="small" />;
  const question = questionFor(action, subject);
  return (
    <ActionButton
      label={question ? `${label}…` : label}
      // The command for a signal sends it, while the action bypasses it.
      cli={path.endsWith('/actions/bypass') ? undefined : command}
      className="small"
      requires={permissionFor(action)}
      confirm={question}
      run={async () => {
        await send(method, path, { body });
        return `${label}: done for ${subject}`;
      }}
    />
  );
}
