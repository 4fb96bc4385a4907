import { useState, type ReactNode } from 'react';
import { Field } from '../../ui/Field';
import { FormDialog } from '../../ui/FormDialog';

interface Props {
  title: string;
  initial: string;
  /** The page of the manual that describes the keys. */
  guide: string;
  /** Returns the text of the toast. */
  save: (text: string) => Promise<string>;
  onClose: () => void;
  children?: (text: string) => ReactNode;
}

/** Edits a definition in the format that the CLI pushes. The server validates it. */
export function YamlForm({ title, initial, guide, save, onClose, children }: Props) {
  const [text, setText] = useState(initial);
  const help = (
    <>
      Saving replaces a definition with the same name. The{' '}
      <a href={`/docs/${guide}`} target="_blank">
        guide
      </a>{' '}
      describes all keys.
    </>
  );
  return (
    <FormDialog title={title} className="wide" save={() => save(text)} onClose={onClose}>
      <Field label="Definition in YAML" help={help}>
        {(control) => (
          <textarea
            {...control}
            className="field mono"
            rows={14}
            required
            spellCheck={false}
            value={text}
            onChange={(event) => setText(event.target.value)}
          />
        )}
      </Field>
      {children?.(text)}
    </FormDialog>
  );
}
