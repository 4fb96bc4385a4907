import type { ReactNode } from 'react';
import { copy } from '../lib/feedback';
import { Dialog } from './Dialog';
import { Field } from './Field';

interface Props {
  token: string;
  onClose: () => void;
  children?: ReactNode;
}

/** Shows a token that was just created. */
export function TokenDialog({ token, onClose, children }: Props) {
  return (
    <Dialog label="Copy the token" onClose={onClose}>
      <div className="form">
        <h2>Copy the token</h2>
        <Field label="Token" help="It cannot be shown again.">
          {(control) => (
            <input {...control} readOnly value={token} onFocus={({ target }) => target.select()} />
          )}
        </Field>
        {children}
        <div className="row buttons">
          <button className="btn" onClick={onClose}>
            Close
          </button>
          <button className="btn primary" onClick={() => void copy(token, 'Copied the token')}>
            Copy
          </button>
        </div>
      </div>
    </Dialog>
  );
}
