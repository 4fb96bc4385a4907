import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { storedName } from '../lib/scope';
import { newRequestId, request } from './client';
import { segment, workflowPath } from './routes';
import type { BlobUpload } from './types';

export const UPLOAD_BYTES_MAX = 16 << 20;
const PIECE_BYTES = 1 << 20;
/** A node that restarts loses the pieces that it has received. */
const RESTARTS_MAX = 2;

export const digestOf = (bytes: Uint8Array) => bytesToHex(sha256(bytes));

/** `blobs` are code bundles, and `uploads` the files of params. */
export async function uploadBlob(
  workflow: string,
  kind: 'blobs' | 'uploads',
  { name, bytes, digest }: { name: string; bytes: Uint8Array<ArrayBuffer>; digest: string },
) {
  const upload = newRequestId();
  for (let offset = 0, restarts = 0; restarts <= RESTARTS_MAX;) {
    const next: BlobUpload = await request(
      'PUT',
      `${workflowPath(workflow)}/${kind}/${segment(digest)}`,
      {
        query: { size: bytes.length, offset, upload },
        body: new Blob([bytes.subarray(offset, offset + PIECE_BYTES)]),
      },
    );
    if (next.complete) return next;
    if ((next.offset ?? 0) <= offset) restarts++;
    offset = next.offset ?? 0;
  }
  throw new Error(`The upload of ${name} was interrupted. Try again.`);
}

/** Returns the value for a file param. */
export async function uploadFile(workflow: string, file: File) {
  if (file.size > UPLOAD_BYTES_MAX) throw new Error(`${file.name} is larger than 16 MiB.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const digest = digestOf(bytes);
  const stored = await uploadBlob(workflow, 'uploads', { name: file.name, bytes, digest });
  // A caller with only the role `run` may send nothing but plain words.
  const name = file.name.replace(/[^\w.,:@+\P{ASCII}-]|\.(?=\.)/gu, '_');
  return `upload:${storedName(stored.workflow_id ?? workflow)}/${digest}/${name}`;
}
