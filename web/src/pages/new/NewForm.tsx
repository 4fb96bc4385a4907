import { useState } from 'react';
import type { Params } from '../../api/types';
import { readParams, type Texts } from '../../lib/params';
import { Panel } from '../../ui/Panel';
import { ParamFields } from '../../ui/ParamFields';
import { jobOf, paramKeys } from '../editor/documents';
import { fieldsOf, type JobType } from '../editor/templates';
import { CreateForm, idFrom } from './CreateForm';
import { uploadBundle, type Bundle } from './notebookBundle';
import { NotebookField } from './NotebookField';
import { readOwnParams } from './ownParams';

export function NewForm({ jobType }: { jobType: JobType }) {
  const template = jobType.name;
  const params = fieldsOf(jobType, true);
  const isNotebook = template === 'Notebook';
  const [texts, setTexts] = useState<Texts>({});
  const [lines, setLines] = useState('');
  const { values, errors } = readParams(params, texts);
  const own = readOwnParams(lines);
  const [bundle, setBundle] = useState<Bundle>();
  const files: Params = bundle
    ? { bundle: { type: 'STRING', value: `blob:sha256:${bundle.digest}` } }
    : {};
  const chooseNotebook = (chosen?: Bundle) => {
    setBundle(chosen);
    if (chosen || bundle)
      setTexts((before) => ({ ...before, 'notebook.input_path': chosen?.name ?? '' }));
  };
  return (
    <CreateForm
      defaultId={
        idFrom(texts['notebook.input_path']?.split('/').pop() ?? '') ||
        idFrom(template.toLowerCase())
      }
      defaultWhen={isNotebook ? 'schedule' : 'now'}
      definition={{
        params: lines.trim() ? paramKeys(own.params) : undefined,
        jobs: [jobOf('run', jobType, { ...values, ...files }, true)],
      }}
      upload={bundle && ((id) => uploadBundle(id, bundle))}
      complete={!Object.keys(errors).length && !own.error}
    >
      {({ tried }) => (
        <Panel title="Settings">
          <div className="form">
            {isNotebook && <NotebookField onChange={chooseNotebook} />}
            <ParamFields
              params={params}
              texts={texts}
              errors={tried ? errors : {}}
              onChange={setTexts}
            />
            <div>
              <label className="l" htmlFor="own-params">
                {isNotebook ? 'Notebook params' : 'Additional params'}{' '}
                <span className="dim">one per line; each run can override them</span>
              </label>
              <textarea
                id="own-params"
                className="field mono"
                rows={3}
                placeholder={'region = north\nday = ${TARGET_RUN_DATE}'}
                value={lines}
                onChange={(event) => setLines(event.target.value)}
              />
              {tried && own.error && (
                <p className="mistake" role="alert">
                  {own.error}
                </p>
              )}
            </div>
          </div>
        </Panel>
      )}
    </CreateForm>
  );
}
