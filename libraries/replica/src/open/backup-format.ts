/** Writes and reads the backups of `open`. A backup is a snapshot of the machine in checksummed frames. */

import { QuorateError, waitFor } from "@quorate/calls";
import { type BackupFormat, FrameWriter, readFrames } from "@quorate/host/portable";
import { type Codec, crc32c, decode, encode, list, struct, text, uint } from "@quorate/kernel";

import type { Chunks } from "./machine.ts";
import type { Spool } from "./spool.ts";

/** Describes the chunks of a backup: first some commands, and then the machine's snapshot. */
export interface Contents {
  /** Position of the last command in the snapshot. */
  readonly position: number;
  /** The latest version of `apply` that was in force. */
  readonly version: number;
  /** How many chunks are commands, which are applied after the snapshot. Only a survivor's backup has any. */
  readonly commands: number;
  /**
   * The ids of the clusters that a cluster replaces if it is founded on this backup. Only a survivor's backup has any.
   */
  readonly replaces: readonly string[];
}

/** Backups are kept for years, so the title, the kinds of frames and their meaning must never change. */
const FORMAT: BackupFormat = {
  title: new TextEncoder().encode("quorate machine backup 1\n"),
  checksum: (bytes, before) => crc32c(bytes, 0, bytes.length, before),
};
const FRAME = { contents: 1, piece: 2, end: 3 } as const;
export const contentsCodec: Codec<Contents> = struct<Contents>({
  position: uint,
  version: uint,
  commands: uint,
  replaces: list(text),
});

/** Yields the bytes of a backup. `pieces` are its chunks, as a `ChunkWriter` has packed them. */
export async function* writeBackup(contents: Contents, pieces: Chunks): AsyncGenerator<Uint8Array, void> {
  const frames = new FrameWriter(FORMAT);
  yield frames.write(FRAME.contents, encode(contentsCodec, contents));
  for await (const piece of pieces) yield frames.write(FRAME.piece, piece);
  yield frames.write(FRAME.end, new Uint8Array(0));
}

/**
 * Checks a whole backup, and copies its pieces into `spool`. The `checksum` of the result covers all of the backup's
 * bytes.
 * @throws QuorateError `refused` if the backup is damaged, or `cancelled`. An error of the stream is passed on.
 */
export async function readBackup(
  backup: Chunks,
  spool: Pick<Spool, "write">,
  signal: AbortSignal | undefined,
): Promise<Contents & { readonly checksum: number }> {
  const damaged = (what: string): Error => new QuorateError("refused", `the backup in \`restoreFrom\` ${what}`);
  const frames = readFrames(FORMAT, backup, damaged);
  const nextFrame = async () => (await waitFor(frames.next(), { signal }, "the backup has not been read")).value;
  try {
    const first = await nextFrame();
    if (first?.kind !== FRAME.contents) throw damaged("is incomplete");
    let frame = await nextFrame();
    for (; frame?.kind === FRAME.piece; frame = await nextFrame()) spool.write(frame.body);
    if (frame?.kind !== FRAME.end) throw damaged("is incomplete");
    if ((await nextFrame()) !== undefined) throw damaged("has extra data after its end");
    return { ...decode(contentsCodec, first.body), checksum: frame.checksum };
  } finally {
    // Do not wait for the stream to close, because the caller may have cancelled a stream that hangs.
    frames.return().catch(() => {});
  }
}
