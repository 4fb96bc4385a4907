import { useQuery } from '@tanstack/react-query';
import { send } from '../../api/client';
import type { StepFile } from '../../api/types';
import { bytes } from '../../lib/format';
import { Loaded } from '../../ui/states';

/** Larger files can only be downloaded, because rendering them would freeze the page. */
const maxBytes = ({ kind }: StepFile) => (kind === 'markdown' ? 1e6 : 20e6);

const isCard = ({ kind, name }: StepFile) =>
  kind === 'file' && /\.(html?|plotly\.json)$/i.test(name);

export const isViewable = (file: StepFile) =>
  ['markdown', 'image', 'notebook'].includes(file.kind) || isCard(file);

interface Props {
  file: StepFile;
  files: StepFile[];
}

function TextAttachment({ file, files }: Props) {
  const content = useQuery({
    queryKey: ['attachment', file.url],
    queryFn: async ({ signal }) => {
      const [{ default: Document }, text] = await Promise.all([
        import('./Document'),
        send('GET', file.url ?? '', { signal }),
      ]);
      return { Document, text: typeof text === 'string' ? text : '' };
    },
    // The URL contains a digest of the content.
    staleTime: 'static',
  });
  return (
    <Loaded query={content}>
      {({ Document, text }) => <Document key={file.url} file={file} text={text} files={files} />}
    </Loaded>
  );
}

export function Attachment({ file, files }: Props) {
  if ((file.size ?? 0) > maxBytes(file))
    return (
      <p className="pad soft">
        This file is larger than {bytes(maxBytes(file))}.{' '}
        <a href={file.url} download>
          Download it
        </a>{' '}
        to view it.
      </p>
    );
  return (
    <div className="scroll result-body document" tabIndex={0}>
      {file.image_url ? (
        <img src={file.image_url} alt={file.name} />
      ) : (
        <TextAttachment file={file} files={files} />
      )}
    </div>
  );
}
