import { get } from '../../api/client';
import type { AttemptPath } from '../../api/routes';
import type { LogMatch, LogMatches, LogPiece, ParameterStream } from '../../api/types';

/** The page holds about so much of each stream, however long the log is. */
export const WINDOW_BYTES = 262_144;

export type LogPath = `${AttemptPath}/logs`;
export type Stream = ParameterStream;

/** A contiguous part of one stream. */
export interface Piece extends Required<LogPiece> {
  stream: Stream;
}

export interface Line {
  stream: string;
  text: string;
  time: number;
}

async function readPiece(route: LogPath, stream: Stream, offset: number): Promise<Piece> {
  const piece = await get(route, { stream, offset, limit: WINDOW_BYTES, times: true });
  return { times: [], ...piece, stream };
}

export function append(old: Piece, more: Piece): Piece {
  if (more.text && more.offset !== old.next_offset) return more;
  const continuesLine = old.text !== '' && !old.text.endsWith('\n');
  return {
    ...more,
    offset: old.offset,
    dropped: old.dropped,
    text: old.text + more.text,
    times: old.times.concat(more.times.slice(continuesLine ? 1 : 0)),
  };
}

/** The window that begins at `from`, or else the end of the stream. It reads only what `old` lacks. */
export async function readWindow(route: LogPath, stream: Stream, from?: number, old?: Piece) {
  if (old && from !== undefined && old.next_offset - old.offset >= WINDOW_BYTES - 3) return old;
  const more = await readPiece(route, stream, old?.next_offset ?? from ?? 0);
  const piece = old ? append(old, more) : more;
  const outgrown = from === undefined && piece.size - piece.offset > WINDOW_BYTES;
  return outgrown ? readPiece(route, stream, piece.size - WINDOW_BYTES / 2) : piece;
}

export async function readWhole(route: LogPath, stream: Stream) {
  let piece = await readPiece(route, stream, 0);
  const { size } = piece;
  const parts = [new Blob([piece.text])];
  while (piece.text && piece.next_offset < size) {
    piece = await readPiece(route, stream, piece.next_offset);
    parts.push(new Blob([piece.text]));
  }
  return parts;
}

/** What a terminal would leave of a line: no colour codes, and the last state of a progress bar. */
export function plain(line: string) {
  // eslint-disable-next-line no-control-regex -- Colour codes begin with the escape character.
  const text = line.replace(/\x1b\[[0-9;?]*[a-z]/gi, '').trimEnd();
  return text.slice(text.lastIndexOf('\r') + 1);
}

/** The lines of all pieces in the order of their times. */
export function linesOf(pieces: Piece[]): Line[] {
  const lines = pieces.flatMap(({ stream, text, times }) => {
    let time = 0;
    return (text ? text.replace(/\n$/, '').split('\n') : []).map((line, i) => {
      time = Math.max(time, times[i] ?? 0);
      return { stream, text: plain(line), time };
    });
  });
  return lines.sort((a, b) => a.time - b.time);
}

export interface Match extends LogMatch {
  stream: Stream;
}

/** Lets the server search whole streams, for up to `first` lines in each. */
export async function search(
  route: LogPath,
  streams: Stream[],
  query: { find?: string; errors?: true; first: number },
) {
  const found = await Promise.all(
    streams.map(async (stream) => {
      let page: LogMatches = { matches: [], next_offset: 0, has_more: true };
      while (page.has_more && !page.matches.length)
        page = await get(`${route}/matches`, {
          ...query,
          stream,
          offset: page.next_offset,
        });
      return page.matches.map((match) => ({ ...match, stream, text: plain(match.text) }));
    }),
  );
  return found.flat().sort((a, b) => (a.time ?? 0) - (b.time ?? 0));
}

const CONTEXT_BYTES = 4096;

/** The start of a window with some lines before a match, and the line of the match in it. */
export async function contextOf(route: LogPath, { stream, offset }: Match) {
  const limit = Math.min(offset, CONTEXT_BYTES);
  if (!limit) return { offset, line: 1 };
  const before = await get(route, { stream, offset: offset - limit, limit });
  return { offset: before.offset, line: before.text.split('\n').length };
}
