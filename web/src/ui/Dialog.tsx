import { useLayoutEffect, useRef, type ReactNode } from 'react';

interface Props {
  label: string;
  className?: string;
  /** Whether a click outside closes it. By default, only a dialog without fields does. */
  isDismissible?: boolean;
  onClose: () => void;
  children: ReactNode;
}

/** A modal dialog, open for as long as it is rendered. It gives the focus back when it goes. */
export function Dialog({ label, className = 'ask', isDismissible, onClose, children }: Props) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  const mayDismiss = () =>
    isDismissible ?? !ref.current?.querySelector('input, textarea, select, [contenteditable]');
  return (
    <dialog
      ref={ref}
      className={className}
      aria-label={label}
      onCancel={onClose}
      // The second half of a double click must not close what the first half has opened.
      onMouseDown={(event) =>
        event.target === ref.current && event.detail < 2 && mayDismiss() && onClose()
      }
    >
      {children}
    </dialog>
  );
}
