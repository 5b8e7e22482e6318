/** Examines a damaged stretch of the log: finds where the log continues, and identifies the records that were lost. */

import { type Files } from "./disk.ts";
import { FileWindow } from "./file-window.ts";
import { DAMAGED_PAYLOAD, INVENTORY, RECORD, TRAILER, INTACT } from "./frame.ts";
import { type RecordIdentity, readInventory } from "./inventory.ts";
import { HEADER_BYTES } from "./layout.ts";
import { searchFrames } from "./search.ts";

/** The first valid frame after the damage. */
export interface Next {
  readonly offset: number;
  readonly size: number;
  readonly sequence: number;
  /** Whether the frame's payload is intact as well as its header. */
  readonly whole: boolean;
  /** If this frame is a record with a damaged payload, the record's group and the placeholder that stands in for it. */
  readonly identity: RecordIdentity | undefined;
}

/**
 * Searches from `offset` for the first frame after a damaged stretch of the log. A frame only qualifies if its sequence
 * number lies between `next`, which is the first missing record, and `durable`.
 * @param durable - All records below this sequence number are known to have been durable.
 */
export async function findNext(
  window: FileWindow,
  offset: number,
  salt: number,
  next: number,
  durable: number,
): Promise<Next | undefined> {
  let found: Next | undefined;
  await searchFrames(window, offset, window.size, salt, (frame, at, status) => {
    const { sequence, size, kind, group } = frame;
    const last = kind === RECORD ? durable - 1 : durable;
    if (kind === TRAILER || sequence < next || sequence > last) return true;
    const hollow = status === DAMAGED_PAYLOAD && kind === RECORD;
    const placeholder = hollow ? window.bytes.slice(frame.placeholderStart, frame.payloadStart) : undefined;
    const identity = placeholder === undefined ? undefined : { group, placeholder };
    found = { offset: at, size, sequence, whole: status === INTACT, identity };
    return false;
  });
  return found;
}

/**
 * Finds out which groups the lost records `[from, to)` belonged to, and which placeholders stand in for them. The log
 * repeats these facts later, in "inventory" frames.
 * @param paths - The segment with the damage at `offset`, and the segments after it.
 */
export async function identify(
  files: Files,
  paths: readonly string[],
  offset: number,
  salt: number,
  from: number,
  to: number,
): Promise<ReadonlyMap<number, RecordIdentity>> {
  const known = new Map<number, RecordIdentity>();
  for (const [index, path] of paths.entries()) {
    if (known.size === to - from) break;
    const file = await files.open(path, "read");
    try {
      const window = new FileWindow(file, await file.size());
      const start = index === 0 ? offset : HEADER_BYTES;
      await searchFrames(window, start, window.size, salt, (frame, _, status) => {
        if (frame.kind === INVENTORY && status === INTACT) {
          const payload = window.bytes.slice(frame.payloadStart, frame.payloadEnd);
          readInventory(payload, from, to, known);
        }
        return known.size < to - from;
      });
    } finally {
      await file.close();
    }
  }
  return known;
}
