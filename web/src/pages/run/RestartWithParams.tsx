import { useState } from 'react';
import type { InstancePath, LatestStepPath } from '../../api/routes';
import type { Params, RunPolicy } from '../../api/types';
import { placeName, type Place } from '../../lib/links';
import { readParams, type Texts } from '../../lib/params';
import { Button } from '../../ui/actions';
import { CheckField } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';
import { ParamFields } from '../../ui/ParamFields';
import { isBuiltIn } from './ParamList';
import { restart } from './restart';

interface Props {
  /** The instance or step to restart. */
  route: InstancePath | LatestStepPath;
  place: Place;
  params: Params;
  target: 'step' | 'unfinished run' | 'successful run';
}

export function RestartWithParams({ params, ...props }: Props) {
  const [open, setOpen] = useState(false);
  const editable = Object.entries(params).filter(
    (entry) => !isBuiltIn(entry) && !entry[1].omitted_bytes,
  );
  if (!editable.length) return null;
  return (
    <>
      <Button requires={['run', `workflow:${props.place.workflow}`]} onClick={() => setOpen(true)}>
        Restart with params…
      </Button>
      {open && (
        <RestartForm
          {...props}
          params={Object.fromEntries(editable)}
          onClose={() => setOpen(false)}
        />
      )}
    </>
  );
}

function RestartForm({ route, place, params, target, onClose }: Props & { onClose: () => void }) {
  const [texts, setTexts] = useState<Texts>({});
  const [repeatAll, setRepeatAll] = useState(target === 'successful run');
  const { values, errors } = readParams(params, texts);
  const policy: RunPolicy = repeatAll ? 'RESTART_FROM_BEGINNING' : 'RESTART_FROM_INCOMPLETE';
  const options =
    target === 'step'
      ? { step_run_params: values }
      : { run_params: values, restart_policy: policy };
  return (
    <FormDialog
      title={`Restart ${placeName(place)} with other params`}
      verb="Restart"
      disabled={Object.keys(errors).length > 0}
      save={() => restart(route, place, options)}
      onClose={onClose}
    >
      <ParamFields params={params} texts={texts} errors={errors} onChange={setTexts} />
      {target === 'step' ? (
        <p className="note">
          The values apply to this restart only. All downstream steps run again too.
        </p>
      ) : (
        <CheckField
          label="Also repeat the successful steps"
          checked={repeatAll}
          disabled={target === 'successful run'}
          onChange={setRepeatAll}
        />
      )}
    </FormDialog>
  );
}
