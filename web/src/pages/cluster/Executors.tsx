import { useState } from 'react';
import { request } from '../../api/client';
import { useApi } from '../../api/queries';
import { segment } from '../../api/routes';
import type { Executor } from '../../api/types';
import { cli, operand } from '../../lib/cli';
import { bytes, count, duration, plural } from '../../lib/format';
import { useUrlQuery } from '../../lib/url';
import { ActionButton, CommandLine } from '../../ui/actions';
import { Meter } from '../../ui/Meter';
import { Panel } from '../../ui/Panel';
import { SearchField } from '../../ui/SearchField';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { TokenDialog } from '../../ui/TokenDialog';

const EXECUTORS_SHOWN = 10;
const mebibytes = (n: number) => bytes(n * 2 ** 20);

export function AddExecutors() {
  const [token, setToken] = useState('');
  const run = async () => {
    setToken((await request('POST', '/executors/tokens')).token ?? '');
    return 'The token is valid for any number of executors until you revoke it';
  };
  return (
    <>
      <ActionButton
        label="Add executors…"
        cli="tutti executor token"
        requires={['admin', 'cluster']}
        run={run}
      />
      {token && (
        <TokenDialog token={token} onClose={() => setToken('')}>
          <p>
            Save the token in a file on each machine, and run this command with the address that the
            nodes have as <code>--executor-listen</code>.
          </p>
          <CommandLine text="tuttid --role executor --data DIR --join HOST:PORT --token-file FILE" />
        </TokenDialog>
      )}
    </>
  );
}

function ExecutorRow({ executor }: { executor: Executor }) {
  const { id, name, state, node, version, labels, slots, running, problem } = executor;
  const isActive = state !== 'draining';
  const action = isActive ? 'drain' : 'uncordon';
  const kind = problem ? 'fail' : isActive ? 'ok' : running ? 'run' : 'pause';
  const run = async () => {
    await request('POST', `/executors/${segment(id)}/${action}`);
    return `${name} ${isActive ? 'finishes its steps and gets no new ones' : 'accepts steps again'}`;
  };
  return (
    <tr>
      <td title={`Version ${version}`}>
        <b className="strong">{name}</b> <span className="soft">at n{node}</span>
      </td>
      <td>
        <span className={`st ${kind}`} title={problem}>
          <i className={`g ${kind}`} />
          {{ ok: 'Active', run: 'Draining', pause: 'Drained', fail: 'Unhealthy' }[kind]}
        </span>
      </td>
      <td>
        <Meter used={running} of={slots} />
      </td>
      <td>
        <Meter used={executor.memory_used_mb} of={executor.memory_mb} format={mebibytes} />
      </td>
      <td>{labels.join(', ')}</td>
      <td className="num">
        <ActionButton
          label={isActive ? 'Drain' : 'Uncordon'}
          className="small"
          cli={cli('executor', action, ...operand(name))}
          requires={['admin', 'cluster']}
          run={run}
        />
      </td>
    </tr>
  );
}

function summary(executors: Executor[]) {
  const sum = (key: 'slots' | 'running') => executors.reduce((n, each) => n + each[key], 0);
  const draining = executors.filter(({ state }) => state === 'draining').length;
  return `${count(executors.length)} connected, ${count(draining)} draining, ${count(sum('running'))} of ${plural(sum('slots'), 'slot')} in use`;
}

/** Absent while no executor is connected and no step waits for one. */
export function Executors() {
  const { data } = useApi('/executors', { live: false, everyMs: 3000 });
  const search = useUrlQuery().executor?.trim().toLowerCase() ?? '';
  const limit = useLimit(EXECUTORS_SHOWN);
  const { elements: all = [], queue } = data ?? {};
  if (!all.length && !queue?.by_labels.length) return null;
  const matches = all.filter(({ name, labels }) =>
    [name, ...labels].some((text) => text.toLowerCase().includes(search)),
  );
  return (
    <Panel
      title="Executors"
      className="executors"
      hint={summary(all)}
      aside={
        (all.length > EXECUTORS_SHOWN || search) && (
          <SearchField name="executor" label="Name or label" />
        )
      }
    >
      {queue?.by_labels.map(({ labels, waiting, oldest_wait_ms }, i) => (
        <p key={i} className="note">
          {plural(waiting, 'step waits', 'steps wait')} for a slot
          {labels.length > 0 && ` with ${labels.join(', ')}`}, for up to {duration(oldest_wait_ms)}.
        </p>
      ))}
      {matches.length > 0 && (
        <div className="scroll">
          <table>
            <thead>
              <tr>
                <th>Executor</th>
                <th>State</th>
                <th>Slots</th>
                <th>Memory</th>
                <th>Labels</th>
                <th className="num">Actions</th>
              </tr>
            </thead>
            <tbody>
              {matches.slice(0, limit.value).map((executor) => (
                <ExecutorRow key={executor.id} executor={executor} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      <ShowMore limit={limit} total={matches.length} />
    </Panel>
  );
}
