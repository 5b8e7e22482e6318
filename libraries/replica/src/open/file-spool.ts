/**
 * A spool (the temporary store for a snapshot in transit) for members that have a data directory. Apart from the host,
 * this is the only part of `open` that needs Node.
 */

import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from "node:fs";
import path from "node:path";

import { invariant } from "@quorate/kernel";

import { PIECE_BYTES, type Spool, stillOpen } from "./spool.ts";

/**
 * Keeps the bytes in a file that is deleted at once and stays open, so that a crash leaves nothing behind. The calls
 * are synchronous because the replica's steps are. They do not wait for the disk, since the file is never synced.
 */
export function fileSpool(directory: string): Spool {
  // Each spool needs its own name. On Windows a deleted file can keep its name until it is closed, so a second spool
  // with the same name could empty the first one.
  const name = path.join(directory, `snapshot-${randomUUID()}.tmp`);
  let file: number | undefined = openSync(name, "w+", 0o600);
  unlinkSync(name);
  let written = 0;
  return {
    write(piece) {
      writeFileSync(stillOpen(file), piece);
      written += piece.length;
    },
    reader() {
      const end = written;
      let offset = 0;
      return () => {
        if (offset === end) return undefined;
        const piece = new Uint8Array(Math.min(PIECE_BYTES, end - offset));
        const length = readSync(stillOpen(file), piece, 0, piece.length, offset);
        invariant(length > 0, "a spool's file has all the bytes that were written to it");
        offset += length;
        return piece.subarray(0, length);
      };
    },
    close() {
      if (file !== undefined) closeSync(file);
      file = undefined;
    },
  };
}
