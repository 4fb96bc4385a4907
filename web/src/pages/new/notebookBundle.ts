import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { zipSync } from 'fflate';
import { newRequestId, request } from '../../api/client';
import { segment, workflowPath } from '../../api/routes';
import { isExcluded } from './exclusions';

const BUNDLE_BYTES_MAX = 16 << 20;
const NOTEBOOK_BYTES_MAX = 64 << 20;
const PIECE_BYTES = 1 << 20;
/** A node that restarts loses the pieces that it has received. */
const RESTARTS_MAX = 2;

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
  if (bytes.length > BUNDLE_BYTES_MAX) throw tooLarge;
  return { name, bytes, digest: bytesToHex(sha256(bytes)) };
}

export async function uploadBundle(workflow: string, { bytes, digest }: Bundle) {
  const upload = newRequestId();
  for (let offset = 0, restarts = 0; restarts <= RESTARTS_MAX;) {
    const next: { complete: boolean; offset?: number } = await request(
      'PUT',
      `${workflowPath(workflow)}/blobs/${segment(digest)}`,
      {
        query: { size: bytes.length, offset, upload },
        body: new Blob([bytes.subarray(offset, offset + PIECE_BYTES)]),
      },
    );
    if (next.complete) return;
    if ((next.offset ?? 0) <= offset) restarts++;
    offset = next.offset ?? 0;
  }
  throw new Error('The upload of the notebook was interrupted. Try again.');
}
