import { useState } from 'react';
import { account, request } from '../../api/client';
import { latestStepPath } from '../../api/routes';
import type { Approval, ApprovalInput } from '../../api/types';
import { valueText } from '../../lib/json';
import type { Texts } from '../../lib/params';
import { SelectField, TextField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { Time } from '../../ui/Time';

type Verb = 'Approve' | 'Reject';

const defaultOf = (input: ApprovalInput) => (input.default == null ? '' : valueText(input.default));

export function AnswerButtons({ approval }: { approval: Approval }) {
  const [verb, setVerb] = useState<Verb>();
  // Without authentication, only changes carry the user's name, so `can_answer` cannot know it.
  if (account.get() && !approval.can_answer)
    return (
      <span className="note">
        {approval.approvers.length
          ? `Approvers: ${approval.approvers.join(', ')}`
          : `Requires the run role on workflow:${approval.root_workflow_id}.`}
      </span>
    );
  return (
    <>
      <button className="btn small" onClick={() => setVerb('Reject')}>
        Reject…
      </button>
      <button className="btn small primary" onClick={() => setVerb('Approve')}>
        Approve…
      </button>
      {verb && <AnswerForm approval={approval} verb={verb} onClose={() => setVerb(undefined)} />}
    </>
  );
}

function AnswerForm(props: { approval: Approval; verb: Verb; onClose: () => void }) {
  const { approval, verb, onClose } = props;
  const { step_id, step_attempt_id, expire_time } = approval;
  const inputs = verb === 'Approve' ? approval.inputs : [];
  const [texts, setTexts] = useState<Texts>(
    Object.fromEntries(inputs.map((input) => [input.name, defaultOf(input)])),
  );
  const [comment, setComment] = useState('');
  const name = `${approval.root_workflow_id}/${approval.root_instance_id}/${step_id}`;
  const save = async () => {
    const action = verb === 'Approve' ? 'approve' : 'reject';
    const route = `${latestStepPath(approval, step_id)}/actions/${action}` as const;
    // The server converts each string to the type of its input.
    await request('POST', route, { body: { values: texts, comment, step_attempt_id } });
    return `${verb === 'Approve' ? 'Approved' : 'Rejected'} ${name}`;
  };
  return (
    <FormDialog title={`${verb} ${name}`} verb={verb} save={save} onClose={onClose}>
      <p>{approval.prompt}</p>
      {verb === 'Reject' && <p className="soft">The step fails, and its failure mode applies.</p>}
      {inputs.map((input) => (
        <InputField
          key={input.name}
          input={input}
          value={texts[input.name] ?? ''}
          onChange={(text) => setTexts({ ...texts, [input.name]: text })}
        />
      ))}
      <TextField label="Comment" value={comment} onChange={setComment} />
      {expire_time && (
        <p className="note">
          Without an answer by <Time at={expire_time} />, the step is{' '}
          {approval.on_timeout === 'approve' ? 'approved' : 'rejected'}.
        </p>
      )}
    </FormDialog>
  );
}

function InputField(props: {
  input: ApprovalInput;
  value: string;
  onChange: (text: string) => void;
}) {
  const { input, ...control } = props;
  const field = {
    ...control,
    label: `${input.name} (${input.type})`,
    help: input.description,
    required: input.default == null || input.type !== 'string',
  };
  const choices = input.choices ?? (input.type === 'boolean' ? [true, false] : undefined);
  if (!choices) return <TextField {...field} />;
  const options = [...new Set([defaultOf(input), ...choices.map(valueText)])];
  return <SelectField {...field} options={options.map((text) => [text, text])} />;
}
