import { ErrorNote } from '../../ui/states';
import { useTemplates } from './templates';
import './editor.css';

export function TemplatePicker({
  chosen,
  onChoose,
}: {
  chosen: string;
  onChoose: (name: string) => void;
}) {
  const { all, query } = useTemplates();
  return (
    <>
      <div className="template-picker" role="group" aria-label="Template">
        {all.map(({ job_type, description }) => (
          <button
            key={job_type}
            type="button"
            title={description}
            aria-pressed={job_type === chosen}
            onClick={() => onChoose(job_type)}
          >
            {job_type} <small className="cut">{description}</small>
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
