import { useState } from 'react';
import { request } from '../../api/client';
import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import type { Source } from '../../api/types';
import { plural } from '../../lib/format';
import { ActionButton } from '../../ui/actions';
import { CheckField, TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { ErrorNote } from '../../ui/states';

const MESSAGES_SHOWN = 20;

export const canSeek = ({ type }: Source) => !['webhook', 'sqs'].includes(type);

export function SeekForm({ source, onClose }: { source: Source; onClose: () => void }) {
  const [position, setPosition] = useState('');
  const [replay, setReplay] = useState(false);
  const save = async () => {
    const { to } = await request('POST', `/sources/${segment(source.signal)}/actions/seek`, {
      query: { expected_version: source.version },
      body: { to: position.trim(), replay },
    });
    return `Moved the cursor of ${source.signal} to ${to}`;
  };
  return (
    <FormDialog
      title={`Move the cursor of ${source.signal}`}
      verb="Move"
      save={save}
      onClose={onClose}
    >
      <TextField
        label="Position"
        help="beginning, now, a time such as 2026-01-05T06:00:00Z, a value of the cursor column, a snapshot or version, or Kafka offsets such as 0:120,1:97. Unread facts before it are skipped."
        required
        value={position}
        onChange={setPosition}
      />
      <CheckField
        label="Also send the facts that were sent before"
        checked={replay}
        onChange={setReplay}
      />
    </FormDialog>
  );
}

export function KeptMessages({ source: { signal, kept_count = 0 } }: { source: Source }) {
  const [isOpen, setOpen] = useState(false);
  const route = `/sources/${segment(signal)}` as const;
  const kept = useApi(isOpen && (`${route}/messages` as const), {
    query: { first: MESSAGES_SHOWN },
    live: false,
  });
  const messages = plural(kept_count, 'kept message');
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{messages}</summary>
      {kept.error && <ErrorNote error={kept.error} />}
      {kept.data?.elements.map(({ id, error, body }, i) => (
        <p key={i} className="note">
          {id}: {error} <code>{body.slice(0, 200)}</code>
        </p>
      ))}
      <div className="row">
        <ActionButton
          label="Decode again"
          className="small"
          requires={['edit', `signal:${signal}`]}
          run={() => request('POST', `${route}/actions/decode`).then(() => `Decoding ${messages}`)}
        />
        <ActionButton
          label="Discard…"
          className="small danger"
          requires={['edit', `signal:${signal}`]}
          confirm={{
            title: `Discard the kept messages of ${signal}?`,
            text: 'They can no longer become events.',
            verb: 'Discard',
          }}
          run={() =>
            request('POST', `${route}/actions/discard`).then(
              ({ count }) => `Discarded ${plural(count, 'message')}`,
            )
          }
        />
      </div>
    </details>
  );
}
