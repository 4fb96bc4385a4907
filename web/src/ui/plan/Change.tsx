import type { PlannedChange } from '../../api/types';
import { Diff } from '../Diff';
import { Folded } from './parts';

/** With more differences than this, each is folded. */
const DIFFERENCES_SHOWN = 6;

export const hasManyDifferences = (changes: PlannedChange[]) =>
  changes.flatMap(({ differences }) => differences).length > DIFFERENCES_SHOWN;

export function Change({ change, folded }: { change: PlannedChange; folded: boolean }) {
  return (
    <>
      <span className="soft">{change.part.toLowerCase()}</span> <b>{change.name}</b>
      {change.differences.map(({ path, before, after }) => {
        const name = path.replace(/(^|\.)value$/, '');
        const diff = <Diff before={before} after={after} />;
        return folded ? (
          <Folded key={path} summary={name || 'value'}>
            {diff}
          </Folded>
        ) : (
          <div key={path}>
            {name && <p className="note">{name}</p>}
            {diff}
          </div>
        );
      })}
    </>
  );
}
