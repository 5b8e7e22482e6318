/**
 * The frames of a server's backup. Backups are kept for years, so the frame kinds and their meaning must never change.
 */

import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { crc32 } from "node:zlib";

import type { BackupFormat } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";

export const FRAME = { cluster: 1, group: 2, piece: 3, end: 4, failure: 5 } as const;

export const FORMAT: BackupFormat = { title: Buffer.from("quorate backup 1\n"), checksum: crc32 };

/** A backup that can be read only once, such as one that arrives through a pipe. */
export interface BackupStream {
  /** What error messages call the backup. */
  readonly name: string;
  readonly bytes: AsyncIterable<Uint8Array>;
}

/** Returns the stream of a backup file. */
export function streamOf(file: string): BackupStream {
  return { name: file, bytes: createReadStream(file, { highWaterMark: 1 << 20 }) };
}

/** Whether a file begins like a backup. */
export async function hasTitle(file: string): Promise<boolean> {
  return (await buffer(createReadStream(file, { end: FORMAT.title.length - 1 }))).equals(FORMAT.title);
}

export function damaged(file: string, what: string): ServerError {
  return new ServerError({ code: "settings", reason: `${file} ${what}; nothing was restored` });
}
