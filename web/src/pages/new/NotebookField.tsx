import { useRef, useState } from 'react';
import { Field } from '../../ui/Field';
import { idFrom } from './CreateForm';
import { packNotebook, type Bundle } from './notebookBundle';

export function NotebookField({ onChange }: { onChange: (bundle?: Bundle) => void }) {
  const input = useRef<HTMLInputElement>(null);
  const [error, setError] = useState('');

  async function choose(file?: File) {
    setError('');
    onChange(undefined);
    if (!file) return;
    const isCurrent = () => input.current?.files?.[0] === file;
    try {
      const bundle = await packNotebook(file, `${idFrom(file.name) || 'notebook'}.ipynb`);
      if (isCurrent()) onChange(bundle);
    } catch (failure) {
      if (isCurrent()) setError((failure as Error).message);
    }
  }
  return (
    <>
      <Field label="Upload a notebook" help="Or enter the path of a notebook on the node below.">
        {(control) => (
          <input
            {...control}
            ref={input}
            className="upload"
            type="file"
            accept=".ipynb"
            aria-invalid={!!error}
            onChange={({ target }) => void choose(target.files?.[0])}
          />
        )}
      </Field>
      {error && (
        <p className="mistake" role="alert">
          {error}
        </p>
      )}
    </>
  );
}
