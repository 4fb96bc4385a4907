import { useState } from 'react';
import { perform, type Action } from '../api/actions';
import { request } from '../api/client';
import type { Remedy } from '../api/types';
import { useCommands } from '../lib/commands';
import { copy } from '../lib/feedback';

interface Props extends Action {
  label: string;
  /** The same change as a command, for the tooltip. */
  cli?: string;
  className?: string;
  disabled?: boolean;
  /** Lists the action in the palette; a text is also its key. */
  shortcut?: string | boolean;
}

export function ActionButton({ label, cli, className = '', disabled, shortcut, ...action }: Props) {
  const [busy, setBusy] = useState(false);
  const key = typeof shortcut === 'string' ? shortcut : undefined;
  const run = () => {
    if (busy) return;
    setBusy(true);
    void perform(action).finally(() => setBusy(false));
  };
  useCommands([!!shortcut && !disabled && { label, key, run }]);
  return (
    <button
      type="button"
      className={`btn ${className}`}
      title={cli}
      disabled={disabled}
      aria-busy={busy}
      aria-keyshortcuts={key}
      onClick={run}
    >
      {label}
    </button>
  );
}

/** The button for what the server proposes. `subject` names what it is done to. */
export function RemedyButton({
  remedy: { action, command },
  subject,
}: {
  remedy: Remedy;
  subject: string;
}) {
  if (!action) return null;
  const { label, method, path, body } = action;
  const loses = method === 'DELETE' || /\/actions\/(stop|kill|skip)/.test(path);
  return (
    <ActionButton
      label={label}
      cli={command}
      className="small"
      confirm={
        loses
          ? {
              title: `${label}?`,
              text: `This cannot be undone: ${command ?? subject}`,
              verb: label,
            }
          : undefined
      }
      run={async () => {
        await request(method, path, { body });
        return `${label}: done for ${subject}`;
      }}
    />
  );
}

export function CommandLine({ text }: { text: string }) {
  return (
    <span className="cmd">
      <span title={text}>{text}</span>
      <button type="button" aria-label={`Copy command ${text}`} onClick={() => void copy(text)}>
        Copy
      </button>
    </span>
  );
}
