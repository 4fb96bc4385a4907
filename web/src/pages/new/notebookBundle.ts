import { zipSync } from 'fflate';
import { digestOf, UPLOAD_BYTES_MAX, uploadBlob } from '../../api/uploads';
import { isExcluded } from './exclusions';

const NOTEBOOK_BYTES_MAX = 64 << 20;

export interface Bundle {
  /** The path of the notebook in the bundle. */
  name: string;
  bytes: Uint8Array<ArrayBuffer>;
  digest: string;
}

function isNotebook(text: string) {
  try {
    const { cells, worksheets } = JSON.parse(text) as Record<string, unknown>;
    return Array.isArray(cells ?? worksheets);
  } catch {
    return false;
  }
}

/** Packs a notebook under the given name. The same notebook always gives the same digest. */
export async function packNotebook(file: File, name: string): Promise<Bundle> {
  if (isExcluded(file.name))
    throw new Error(
      `Bundles leave out files named like ${file.name}, which usually hold credentials. Rename the notebook.`,
    );
  const tooLarge = new Error(`${file.name} is too large. Clear its outputs and save it again.`);
  if (file.size > NOTEBOOK_BYTES_MAX) throw tooLarge;
  // Decoding drops a byte order mark, which papermill would reject.
  const text = await file.text();
  if (!isNotebook(text))
    throw new Error(`${file.name} is not a Jupyter notebook. Choose an .ipynb file.`);
  const entries = { [name]: new TextEncoder().encode(text) };
  const bytes = new Uint8Array(zipSync(entries, { mtime: new Date(2000, 0, 1) }));
  if (bytes.length > UPLOAD_BYTES_MAX) throw tooLarge;
  return { name, bytes, digest: digestOf(bytes) };
}

export async function uploadBundle(workflow: string, bundle: Bundle) {
  await uploadBlob(workflow, 'blobs', bundle);
}
