import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import { ENVIRONMENT } from '../../lib/scope';
import { Panel } from '../../ui/Panel';
import { ConnectionTest } from './ConnectionTest';

/** The connections that an environment gets from its class. They are not in its own list. */
export function ClassConnections() {
  const { data } = useApi(!!ENVIRONMENT && `/environments/${segment(ENVIRONMENT)}`, {
    live: false,
  });
  if (!data?.class?.connections) return null;
  return (
    <Panel title="Set in tutti.yaml" hint={`By the class ${data.class.name}`}>
      <table className="records">
        <thead>
          <tr>
            <th>Name</th>
            <th>Stands for</th>
            <th>Test</th>
          </tr>
        </thead>
        <tbody>
          {Object.entries(data.class.connections).map(([name, shared]) => (
            <tr key={name}>
              <td>
                <b className="strong">{name}</b>
              </td>
              <td data-label="Stands for">{shared}</td>
              <ConnectionTest name={name} />
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  );
}
