import './results.css';
import type { UseQueryResult } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import type { ProjectFiles, StepFile, StepFiles } from '../../api/types';
import { bytes } from '../../lib/format';
import { Panel } from '../../ui/Panel';
import { ShowMore, useLimit } from '../../ui/ShowMore';
import { ErrorNote } from '../../ui/states';
import { Attachment, isViewable } from './Attachment';

/** A result that is shown in place. Its content is rendered, and loads, only while it is open. */
export interface View {
  step: string;
  title: string;
  content: ReactNode;
}

const OPEN_AT_FIRST = 4;

function Section({ view, step, open }: { view: View; step?: string; open: boolean }) {
  const [isOpen, setOpen] = useState(open);
  return (
    <details
      className="result"
      open={isOpen}
      onToggle={(event) => setOpen(event.currentTarget.open)}
    >
      <summary>
        {step && `${step} / `}
        <b>{view.title}</b>
      </summary>
      {isOpen && view.content}
    </details>
  );
}

type StepHref = (step: string) => string;

function Links({ links, showsSteps }: { links: StepFile[]; showsSteps: boolean }) {
  const limit = useLimit(20);
  return (
    <div className="row wrap result links">
      {links.slice(0, limit.value).map(({ step_id, name, link }, i) => (
        <a key={i} className="btn" href={link} title={link} target="_blank" rel="noreferrer">
          <span className="cut">{showsSteps ? `${step_id} / ${name}` : name}</span>
          <span aria-hidden="true">↗</span>
        </a>
      ))}
      <ShowMore limit={limit} total={links.length} />
    </div>
  );
}

type Download = Pick<StepFile, 'name' | 'size' | 'url'> & { step_id?: string };

function Files({ files, stepHref }: { files: Download[]; stepHref?: StepHref }) {
  const limit = useLimit(20);
  return (
    <div className="result">
      <table className="files" aria-label="Files">
        <thead>
          <tr>
            <th>File</th>
            {stepHref && <th>Step</th>}
            <th className="num">Size</th>
          </tr>
        </thead>
        <tbody>
          {files.slice(0, limit.value).map(({ step_id, name, size = 0, url }, i) => (
            <tr key={i}>
              <td>
                <a className="link" href={url} download aria-label={`Download ${name}`}>
                  {name}
                </a>
              </td>
              {stepHref && (
                <td>{step_id ? <a href={stepHref(step_id)}>{step_id}</a> : 'Project copy'}</td>
              )}
              <td className="num">{bytes(size)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <ShowMore limit={limit} total={files.length} />
    </div>
  );
}

interface Props {
  query: UseQueryResult<StepFiles>;
  /** What the Python steps of a run have written into their copy of the project. */
  project?: UseQueryResult<ProjectFiles>;
  tables: View[];
  /** Given if the results are of several steps. */
  stepHref?: StepHref;
  /** Shown if there are no results. */
  empty?: ReactNode;
}

export function Results({ query, project, tables, stepHref, empty }: Props) {
  const limit = useLimit(20);
  const files = query.data?.files ?? [];
  const links = files.filter(({ link = '' }) => /^https?:\/\//i.test(link));
  const downloads = [...files.filter(({ url }) => url), ...(project?.data?.files ?? [])];
  const failed = [query, project].find((one) => one?.error);
  // A dbt step also attaches its table as Markdown, under the same title.
  const repeatsTable = ({ step_id, name }: StepFile) =>
    tables.some(({ step, title }) => step === step_id && `${title}.md` === name);
  const documents = files
    .filter((file) => isViewable(file) && !repeatsTable(file))
    .map((file) => ({
      step: file.step_id,
      title: file.name,
      content: <Attachment file={file} files={files} />,
    }));
  const views = [...documents, ...tables];
  // The order depends on the files, and a section decides when it first appears whether it is open.
  if (query.isLoading) return null;
  if (!views.length && !files.length && !downloads.length && !failed)
    return project?.isLoading ? null : empty;
  return (
    <Panel title="Results" className="results">
      {failed?.error && (
        <div className="pad">
          <ErrorNote error={failed.error} retry={() => void failed.refetch()} />
        </div>
      )}
      {links.length > 0 && <Links links={links} showsSteps={!!stepHref} />}
      {views.slice(0, limit.value).map((view, i) => (
        <Section
          key={`${view.step}/${view.title}`}
          view={view}
          step={stepHref && view.step}
          open={i < OPEN_AT_FIRST}
        />
      ))}
      <ShowMore limit={limit} total={views.length} />
      {downloads.length > 0 && <Files files={downloads} stepHref={stepHref} />}
    </Panel>
  );
}
