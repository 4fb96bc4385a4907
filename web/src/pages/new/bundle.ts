// A form stores its upload as a bundle of one file, so that each version keeps its own.
import { unzipSync, zipSync } from 'fflate';
import { apiUrl } from '../../api/client';
import { workflowPath } from '../../api/routes';
import { digestOf, UPLOAD_BYTES_MAX, uploadBlob } from '../../api/uploads';
import { readNotebook } from '../results/notebook';
import { isExcluded } from './exclusions';
import { fileNameFrom } from './names';

const FILE_BYTES_MAX = 64 << 20;
const PREFIX = 'blob:sha256:';

export interface Bundle {
  /** The path of the file in the bundle. */
  name: string;
  content: Uint8Array;
  /** The archive. */
  bytes: Uint8Array<ArrayBuffer>;
  digest: string;
}

export const referenceTo = (bundle?: Bundle) => bundle && PREFIX + bundle.digest;
export const textOf = ({ content }: Bundle) => new TextDecoder().decode(content);

/** The same file always gives the same digest. */
async function pack(file: File, name: string, read: () => Promise<Uint8Array>): Promise<Bundle> {
  if (isExcluded(file.name))
    throw new Error(
      `Bundles leave out files named like ${file.name}, which usually hold credentials. Rename the file.`,
    );
  const tooLarge = new Error(`${file.name} is larger than 64 MiB, or 16 MiB when compressed.`);
  if (file.size > FILE_BYTES_MAX) throw tooLarge;
  const content = await read();
  const bytes = new Uint8Array(zipSync({ [name]: content }, { mtime: new Date(2000, 0, 1) }));
  if (bytes.length > UPLOAD_BYTES_MAX) throw tooLarge;
  return { name, content, bytes, digest: digestOf(bytes) };
}

export const packFile = (file: File) =>
  pack(file, fileNameFrom(file.name), async () => new Uint8Array(await file.arrayBuffer()));

export const packNotebook = (file: File) =>
  pack(file, fileNameFrom(file.name.replace(/(\.ipynb)?$/i, '.ipynb')), async () => {
    // Decoding drops a byte order mark, which papermill would reject.
    const text = await file.text();
    if (!readNotebook(text))
      throw new Error(
        `${file.name} is not a Jupyter notebook of version 4. Choose an .ipynb file.`,
      );
    return new TextEncoder().encode(text);
  });

export async function uploadBundle(workflow: string, bundle?: Bundle) {
  if (bundle) await uploadBlob(workflow, 'blobs', bundle);
}

/** Returns nothing for a bundle with several files, which an upload must not replace. */
export async function downloadBundle(
  workflow: string,
  reference: string,
): Promise<Bundle | undefined> {
  if (!/^blob:sha256:[\da-f]{64}$/.test(reference)) return undefined;
  const digest = reference.slice(PREFIX.length);
  const response = await fetch(apiUrl(`${workflowPath(workflow)}/blobs/${digest}`));
  if (!response.ok)
    throw new Error(`Cannot read the file of ${workflow}: status ${response.status}.`);
  const bytes = new Uint8Array(await response.arrayBuffer());
  let count = 0;
  const files = unzipSync(bytes, {
    filter: ({ originalSize }) => ++count === 1 && originalSize <= FILE_BYTES_MAX,
  });
  const [file] = Object.entries(files);
  return file && count === 1 ? { name: file[0], content: file[1], bytes, digest } : undefined;
}
