/** The end of a log: searches for valid frames after an invalid one, and repairs a torn tail. */

import { type OpenFile } from "./disk.ts";
import { type FileWindow } from "./file-window.ts";
import { frameBytes, MARK, SEAL, writeFrame } from "./frame.ts";
import { searchFrames } from "./search.ts";

const PIECE_BYTES = 1024 * 1024;
const ZEROS: Uint8Array = new Uint8Array(PIECE_BYTES);

/** The end of the log, and what must be repaired before records are appended. */
export interface Tail {
  readonly path: string;
  /** Preallocated size of the segment. */
  readonly capacity: number;
  /** Offset of the next batch. */
  readonly offset: number;
  /** Offset of the last "mark" frame, which proves that all records before it were durable. */
  readonly markStart: number;
  /** Whether the log ends with a "mark" frame, which proves that all its records were durable. */
  readonly endsWithMark: boolean;
  /**
   * If a crash has left a partly written batch at the end of the log, the offset at which its bytes end. Otherwise this
   * is at most `offset`.
   */
  readonly garbageEnd: number;
}

/** What a segment contains after its last valid frame. */
export interface Remainder {
  /**
   * All records below this sequence number were durable, as proved by a frame found after the invalid one. -1 if there
   * is no such frame.
   */
  readonly marked: number;
  /**
   * End of the leftover data: the offset after the last non-zero byte. If there is no such byte, the offset of the
   * invalid frame.
   */
  readonly garbageEnd: number;
}

/** Examines a segment from an invalid frame to its end. */
export async function findTail(window: FileWindow, offset: number, salt: number): Promise<Remainder> {
  let garbageEnd = offset;
  for (let start = offset; start < window.size; start = window.end) {
    await window.load(start, PIECE_BYTES);
    if (window.bytes.length === 0) break;
    const used = usedBytes(window.bytes);
    if (used > 0) garbageEnd = start + used;
  }
  let marked = -1;
  await searchFrames(window, offset, garbageEnd, salt, ({ kind, sequence }) => {
    if (kind === MARK || kind === SEAL) marked = Math.max(marked, sequence);
    return true;
  });
  return { marked, garbageEnd };
}

/**
 * Prepares the end of the log for new records. If the writer was killed or its sync failed, the last records may exist
 * only in the page cache. So the records that are not known to be durable are written again, and a torn batch is
 * overwritten with zeros. Only then may the log declare them durable.
 * @returns The offset of the next batch.
 */
export async function repairTail(
  file: OpenFile,
  salt: number,
  next: number,
  tail: Pick<Tail, "offset" | "markStart" | "endsWithMark" | "garbageEnd">,
): Promise<number> {
  for (let at = tail.markStart; at < tail.offset;) {
    const piece = await file.read(at, Math.min(PIECE_BYTES, tail.offset - at));
    await file.writeDurably(piece, piece.length, at);
    at += piece.length;
  }
  for (let at = tail.offset; at < tail.garbageEnd; at += ZEROS.length) {
    await file.writeDurably(ZEROS, Math.min(ZEROS.length, tail.garbageEnd - at), at);
  }
  if (tail.endsWithMark) return tail.offset;
  const mark = new Uint8Array(frameBytes(0));
  writeFrame(mark, new DataView(mark.buffer), 0, salt, MARK, 0, next);
  await file.writeDurably(mark, mark.length, tail.offset);
  return tail.offset + mark.length;
}

/** Returns the length of `bytes` without its trailing zeros. */
function usedBytes(bytes: Uint8Array): number {
  if (Buffer.compare(bytes, ZEROS.subarray(0, bytes.length)) === 0) return 0;
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}
