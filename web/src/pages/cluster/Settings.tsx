import { useState } from 'react';
import { useAllowed } from '../../api/permissions';
import { useApi } from '../../api/queries';
import type { Setting } from '../../api/types';
import { Panel } from '../../ui/Panel';
import { ErrorNote } from '../../ui/states';

function SettingRow({ setting }: { setting: Setting }) {
  const { name, description, value, source, modified_by, needs_restart, members } = setting;
  const until = needs_restart ? ' until its restart' : ' until it responds';
  const exceptions = members
    .filter((member) => member.value !== value)
    .map(
      (member) => `n${member.node} uses ${member.value || 'none'}${member.pending ? until : ''}`,
    );
  return (
    <tr>
      <td title={description}>
        <b className="strong">{name}</b>
      </td>
      <td>{value ? <code>{value}</code> : <span className="soft">none</span>}</td>
      <td>{modified_by ? `${source} by ${modified_by}` : source}</td>
      <td>{exceptions.join('; ') || 'Yes'}</td>
    </tr>
  );
}

/** Only for administrators. */
export function Settings() {
  const [showsAll, setShowsAll] = useState(false);
  const isAllowed = useAllowed(['admin', 'cluster']);
  const { data } = useApi(isAllowed && '/cluster/settings', { live: false, everyMs: 10_000 });
  if (!data) return null;
  const shown = data.elements.filter(({ customized }) => showsAll || customized);
  return (
    <Panel
      title="Settings"
      className="settings"
      hint="Change them with tutti cluster set NAME=VALUE"
      aside={
        <label>
          <input type="checkbox" checked={showsAll} onChange={() => setShowsAll(!showsAll)} /> Show
          defaults
        </label>
      }
    >
      {data.warnings.map((text) => (
        <ErrorNote key={text} error={`Warning: ${text}`} />
      ))}
      {shown.length === 0 ? (
        <p className="note">All settings have their defaults.</p>
      ) : (
        <div className="scroll" tabIndex={0}>
          <table>
            <thead>
              <tr>
                <th>Setting</th>
                <th>Value</th>
                <th>Source</th>
                <th>In effect</th>
              </tr>
            </thead>
            <tbody>
              {shown.map((setting) => (
                <SettingRow key={setting.name} setting={setting} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </Panel>
  );
}
