import { useState } from 'react';
import { toast } from '../../lib/feedback';
import { readParams, type Texts } from '../../lib/params';
import { Panel } from '../../ui/Panel';
import { ParamFields } from '../../ui/ParamFields';
import { Loaded } from '../../ui/states';
import { jobOf, toYaml, withJob } from './documents';
import { TemplatePicker } from './TemplatePicker';
import { fieldsOf, useJobType } from './templates';

interface Props {
  text: string;
  strict: boolean;
  stepIds: string[];
  onChange: (text: string) => void;
}

export function AddStep({ text, strict, stepIds, onChange }: Props) {
  const [template, setTemplate] = useState('Shell');
  const [texts, setTexts] = useState<Texts>({});
  const [id, setId] = useState('');
  const [chosen, setChosen] = useState<string>();
  const [shown, setShown] = useState<{ fields?: Texts; whole?: string }>({});
  const query = useJobType(template);
  const jobType = query.data ?? { name: template, params: {}, settings: [] };
  const fields = fieldsOf(jobType, strict);
  const { values, errors } = readParams(fields, texts);
  const after = ['', ...stepIds].find((each) => each === chosen) ?? stepIds.at(-1) ?? '';
  const item = jobOf(id.trim() || template.toLowerCase(), jobType, values, strict);

  function add() {
    setShown({ fields: errors });
    if (Object.keys(errors).length) return;
    if (stepIds.includes(item.job.id))
      return setShown({ whole: `Step ${item.job.id} already exists.` });
    try {
      onChange(withJob(text, item, after));
      toast(`Step ${item.job.id} added`);
    } catch (error) {
      setShown({ whole: (error as Error).message });
    }
  }

  return (
    <Panel title="Add a step from a template">
      <form
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          add();
        }}
      >
        <TemplatePicker
          chosen={template}
          onChoose={(name) => {
            setTemplate(name);
            setTexts({});
            setShown({});
          }}
        />
        <Loaded query={query}>
          {() => (
            <ParamFields params={fields} texts={texts} errors={shown.fields} onChange={setTexts} />
          )}
        </Loaded>
        <div className="two">
          <div>
            <label className="l" htmlFor="step-after">
              After
            </label>
            <select
              id="step-after"
              className="field"
              value={after}
              onChange={(event) => setChosen(event.target.value)}
            >
              <option value="">the start</option>
              {stepIds.map((each) => (
                <option key={each}>{each}</option>
              ))}
            </select>
          </div>
          <div>
            <label className="l" htmlFor="step-id">
              Step id
            </label>
            <input
              id="step-id"
              className="field mono"
              value={id}
              placeholder={item.job.id}
              onChange={(event) => setId(event.target.value)}
            />
          </div>
        </div>
        <div className="row">
          <button className="btn" disabled={!query.data}>
            Add step
          </button>
          <span className="note">adds these lines</span>
        </div>
        {shown.whole && (
          <p className="mistake" role="alert">
            {shown.whole}
          </p>
        )}
        <pre className="source lines">{toYaml([item])}</pre>
      </form>
    </Panel>
  );
}
