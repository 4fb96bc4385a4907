import { request } from '../api/client';
import { workflowPath } from '../api/routes';
import { cli } from '../lib/cli';
import { choose } from '../lib/feedback';
import { plural } from '../lib/format';
import { ActionButton } from './actions';

/** Resumes a paused workflow. If runs are queued, the user chooses to run or to discard them. */
async function resume(id: string) {
  const route = workflowPath(id);
  const overview = await request('GET', `${route}/overview`);
  const { CREATED: queued = 0, IN_PROGRESS: running = 0 } = overview.nonterminal_instances ?? {};
  let discard = false;
  if (queued) {
    const choice = await choose({
      title: `Resume ${id}?`,
      text:
        `The queue holds ${plural(queued, 'run')}, which will start when you resume.` +
        (running ? ' Discarding the queue does not affect runs in progress.' : ''),
      verb: 'Resume and run the queue',
      alternative: 'Discard the queue and resume',
    });
    if (!choice) return `${id} stays paused`;
    discard = choice === 'alternative';
  }
  await request('PUT', `${route}/actions/resume`, {
    query: { discard_queued: discard || undefined },
  });
  return `Resumed ${id}`;
}

interface Props {
  id: string;
  className?: string;
  shortcut?: boolean;
}

export function ResumeButton({ id, ...button }: Props) {
  return (
    <ActionButton
      label="Resume"
      cli={cli('resume', id)}
      requires={['run', `workflow:${id}`]}
      run={() => resume(id)}
      {...button}
    />
  );
}
