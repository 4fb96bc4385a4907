import { useState, type ComponentProps } from 'react';
import { perform, type Action } from '../api/actions';
import { useDenial, type Permission } from '../api/permissions';
import { useCommands } from '../lib/commands';
import { copy, toast } from '../lib/feedback';

/**
 * A button that is disabled if the user lacks the permission that it `requires`. It stays focusable
 * and explains itself when pressed, because keyboards and touch screens show no tooltips.
 */
export function Button({
  requires,
  className = '',
  ...button
}: ComponentProps<'button'> & { requires?: Permission }) {
  const denial = useDenial(requires ?? false);
  const denied = denial && { 'aria-disabled': true, title: denial, onClick: () => toast(denial) };
  return <button type="button" className={`btn ${className}`} {...button} {...denied} />;
}

interface Props extends Action {
  label: string;
  /** The same change as a command, for the tooltip. */
  cli?: string;
  className?: string;
  disabled?: boolean;
  requires?: Permission;
  /** Lists the action in the palette; a text is also its key. */
  shortcut?: string | boolean;
}

export function ActionButton(props: Props) {
  const { label, cli, className, disabled, requires, shortcut, ...action } = props;
  const denial = useDenial(requires ?? false);
  const [busy, setBusy] = useState(false);
  const key = typeof shortcut === 'string' ? shortcut : undefined;
  const run = () => {
    if (busy) return;
    setBusy(true);
    void perform(action).finally(() => setBusy(false));
  };
  useCommands([!!shortcut && !disabled && !denial && { label, key, run }]);
  return (
    <Button
      className={className}
      requires={requires}
      title={cli}
      disabled={disabled}
      aria-busy={busy}
      aria-keyshortcuts={key}
      onClick={run}
    >
      {label}
    </Button>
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
