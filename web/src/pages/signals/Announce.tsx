import { useState } from 'react';
import { perform } from '../../api/actions';
import { request } from '../../api/client';
import { cli, operand } from '../../lib/cli';
import { useCommands } from '../../lib/commands';
import { userName } from '../../lib/settings';
import { Button } from '../../ui/actions';
import { Dialog } from '../../ui/Dialog';
import { ErrorNote } from '../../ui/states';
import { readSignalParams, writeSignalParams } from './signalParams';

interface Props {
  name: string;
  /** Its params fill the form. */
  like?: { params?: Record<string, unknown> };
  className?: string;
}

export function Announce({ className = 'primary', ...props }: Props) {
  const [open, setOpen] = useState(false);
  useCommands([{ label: 'Send signal…', run: () => setOpen(true) }]);
  return (
    <>
      <Button
        className={className}
        requires={['run', `signal:${props.name}`]}
        title={cli('signal', ...operand(props.name))}
        onClick={() => setOpen(true)}
      >
        Send signal…
      </Button>
      {open && <AnnounceForm {...props} close={() => setOpen(false)} />}
    </>
  );
}

function AnnounceForm({ name, like, close }: Props & { close: () => void }) {
  const [text, setText] = useState(writeSignalParams(like?.params ?? {}));
  const [error, setError] = useState<unknown>();
  const run = async () => {
    const body = { name, params: readSignalParams(text), announced_by: userName.get() };
    const { seq_id } = await request('POST', '/signals', { body });
    close();
    return `Sent ${name} as event ${seq_id}`;
  };
  return (
    <Dialog label={`Send signal ${name}`} onClose={close}>
      <form
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          void perform({ run, onError: setError });
        }}
      >
        <h2>Send signal {name}</h2>
        <p className="soft">
          Workflows that it triggers start, and steps that wait for it continue.
        </p>
        <label className="l">
          Params, one name=value on each line
          <textarea
            className="field mono"
            rows={4}
            placeholder="day=20261203"
            value={text}
            onChange={({ target }) => setText(target.value)}
          />
        </label>
        <p className="note">
          Digits are sent as an integer. Put a value in quotes to send it as a string.
        </p>
        {!!error && <ErrorNote error={error} />}
        <div className="row buttons">
          <button type="button" className="btn" onClick={close}>
            Cancel
          </button>
          <button className="btn primary">Send signal</button>
        </div>
      </form>
    </Dialog>
  );
}
