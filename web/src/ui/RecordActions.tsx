import { useId } from 'react';
import { perform } from '../api/actions';
import { request } from '../api/client';
import { useDenial } from '../api/permissions';
import { ifUnchanged, type RecordVersion } from '../api/records';
import { cli, operand } from '../lib/cli';
import { Menu } from './Menu';

interface Props {
  kind: 'secret' | 'connection';
  record: RecordVersion & { name: string };
  /** The connections that refer to a secret. */
  usedBy?: string[];
  editLabel: string;
  onEdit: () => void;
}

/** Edit and Delete in the row of a secret or connection, or why the user may do neither. */
export function RecordActions({ kind, record, usedBy = [], editLabel, onEdit }: Props) {
  const { name } = record;
  const denial = useDenial(['edit', `${kind}:${name}`]);
  const denialId = useId();
  const shared = { disabled: !!denial, 'aria-describedby': denial && denialId };
  const users = usedBy.length ? `Connections that use it: ${usedBy.join(', ')}. ` : '';
  const remove = () =>
    void perform({
      confirm: {
        title: `Delete the ${kind} ${name}?`,
        text: `${users}Steps that use this ${kind} will fail. This cannot be undone.`,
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
