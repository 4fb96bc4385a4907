import { typeWord } from '../../lib/steps';
import { ErrorNote } from '../../ui/states';
import { TypeIcon } from '../../ui/TypeIcon';
import { useTemplates } from './templates';
import './editor.css';

export function TemplatePicker({
  chosen,
  without = [],
  onChoose,
}: {
  chosen: string;
  without?: string[];
  onChoose: (name: string) => void;
}) {
  const { all, stored, query } = useTemplates();
  const offered = all.filter(({ job_type }) => !without.includes(job_type));
  const storedAs = (name: string) => stored.find(({ job_type }) => job_type === name);
  return (
    <>
      <div className="template-picker" role="group" aria-label="Template">
        {offered.map(({ job_type, description }) => (
          <button
            key={job_type}
            type="button"
            aria-pressed={job_type === chosen}
            onClick={() => onChoose(job_type)}
          >
            <TypeIcon type={storedAs(job_type)?.step_type ?? job_type} />
            <span>
              {storedAs(job_type) ? job_type : typeWord(job_type)} <small>{description}</small>
            </span>
          </button>
        ))}
        {query.hasNextPage && (
          <button type="button" onClick={() => void query.fetchNextPage()}>
            More templates…
          </button>
        )}
      </div>
      {query.error && <ErrorNote error={query.error} retry={() => void query.refetch()} />}
    </>
  );
}
