import { useId } from 'react';
import { perform } from '../api/actions';
import { request } from '../api/client';
import { useDenial } from '../api/permissions';
import { ifUnchanged, type RecordVersion } from '../api/records';
import type { CredentialUsers } from '../api/types';
import { cli, operand } from '../lib/cli';
import { Menu } from './Menu';

const NAMED_USERS_MAX = 10;

interface Props {
  kind: 'secret' | 'connection';
  record: RecordVersion & { name: string; used_by?: CredentialUsers };
  editLabel: string;
  onEdit: () => void;
}

/** Edit and Delete in the row of a secret or connection, or why the user may do neither. */
export function RecordActions({ kind, record, editLabel, onEdit }: Props) {
  const { name } = record;
  const denial = useDenial(['edit', `${kind}:${name}`]);
  const denialId = useId();
  const shared = { disabled: !!denial, 'aria-describedby': denial && denialId };
  const { users = [], incomplete } = record.used_by ?? {};
  const named = users.slice(0, NAMED_USERS_MAX).map((user) => `${user.kind} ${user.name}`);
  if (incomplete || users.length > named.length) named.push('others that are not listed');
  const usedBy = named.length ? `Used by: ${named.join(', ')}. ` : '';
  const remove = () =>
    void perform({
      confirm: {
        title: `Delete the ${kind} ${name}?`,
        text: `${usedBy}Steps that use this ${kind} will fail. This cannot be undone.`,
        verb: 'Delete',
      },
      run: () =>
        request('DELETE', `/${kind}s`, { query: { name, ...ifUnchanged(record) } }).then(
          () => `Deleted ${name}`,
        ),
    });
  return (
    <td className="actions">
      <div className="row">
        <button
          {...shared}
          className="btn small"
          aria-label={`${editLabel} ${name}`}
          data-row
          onClick={onEdit}
        >
          {editLabel}
        </button>
        <Menu label={`More actions for ${name}`} className="small">
          <button
            {...shared}
            className="btn small danger"
            aria-label={`Delete ${name}`}
            title={cli(kind, 'delete', ...operand(name))}
            onClick={remove}
          >
            Delete…
          </button>
        </Menu>
      </div>
      {denial && (
        <p id={denialId} className="note">
          {denial}
        </p>
      )}
    </td>
  );
}
