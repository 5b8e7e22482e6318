/** Searches for frames at unknown positions. */

import { type FileWindow } from "./file-window.ts";
import { BAD, FRAME_ALIGNMENT, FRAME_HEADER_BYTES, FrameCursor, PARTIAL } from "./frame.ts";

/** Called with each frame that has a valid header; false ends the search. */
export type Found = (frame: FrameCursor, offset: number, status: number) => boolean;

/**
 * Finds all frames with valid headers in a part of a file, and skips everything else. Moves the
 * window.
 *
 * @param from - Start offset, a multiple of the alignment.
 * @param to - Maximum offset of the last frame.
 */
export async function searchFrames(
  window: FileWindow,
  from: number,
  to: number,
  salt: number,
  found: Found,
): Promise<void> {
  const cursor = new FrameCursor();
  let offset = from;
  while (offset < to && offset + FRAME_HEADER_BYTES <= window.size) {
    if (offset < window.start || offset >= window.end) await window.load(offset, 0);
    const at = offset - window.start;
    let status = cursor.read(window.bytes, window.view, at, window.size - offset, salt);
    if (status === PARTIAL) {
      if (await window.extend(offset, cursor.size)) continue;
      status = BAD;
    }
    if (status === BAD) offset += FRAME_ALIGNMENT;
    else {
      if (!found(cursor, offset, status)) return;
      offset += cursor.size;
    }
  }
}
