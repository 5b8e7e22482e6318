/** Writes a backup that arrives from a node to a file or to standard output, and verifies its checksums. */

import fs from "node:fs";
import path from "node:path";
import { pipeline } from "node:stream/promises";

import { checkBackup } from "@quorate/server";
import { reasonOf } from "@quorate/server/settings";
import { syncDirectorySync } from "@quorate/storage";

import { CliError } from "../errors.ts";

/** What a backup contains, as found by reading it to its end. */
export type Checked = Awaited<ReturnType<typeof checkBackup>>;

type Progress = (step: string, bytes: number, totalBytes?: number) => void;

const STDOUT = 1;
const RETRY = "try again, or name another member with --endpoints";

/**
 * Writes the backup to `<file>.part`, and renames it to `file` only once it is verified and on disk.
 * @throws CliError, ServerError
 */
export async function toFile(response: AsyncIterable<Buffer>, file: string, progress: Progress): Promise<Checked> {
  const aside = `${file}.part`;
  // A backup contains all data, so only its owner may read it.
  const out = fs.createWriteStream(aside, { mode: 0o600, flush: true });
  async function* counted(): AsyncGenerator<Buffer, void> {
    for await (const bytes of received(response, `${file} was not written`)) {
      progress("received", out.bytesWritten);
      yield bytes;
    }
  }
  try {
    await pipeline(counted, out).catch((error: unknown) => {
      if (error instanceof CliError) throw error;
      const reason = `cannot write ${file} (${reasonOf(error)}): choose another path, or give - to write the backup to standard output`;
      throw new CliError({ code: "transient", reason });
    });
    const checked = await checkBackup(aside, progress);
    fs.renameSync(aside, file);
    syncName(file);
    return checked;
  } finally {
    if (fs.existsSync(aside)) fs.rmSync(aside);
  }
}

/** Makes a file's new name survive a power cut, because a backup job may delete the older backups next. */
function syncName(file: string): void {
  try {
    syncDirectorySync(path.dirname(file));
  } catch {
    // Some network file systems and write-only directories cannot be synced. The backup is good all the same.
  }
}

/**
 * Writes the backup to standard output, and verifies it as it passes. No file is needed, and a slow reader slows the
 * download down, so the backup never piles up in memory.
 * @throws CliError, ServerError
 */
export async function toStandardOutput(response: AsyncIterable<Buffer>, progress: Progress): Promise<Checked> {
  // Other commands treat a closed pipe as success (see `onOutputError`), but half a backup is a failure. `write`
  // reports the error instead.
  process.stdout.removeAllListeners("error").on("error", () => {});
  const isFile = fs.fstatSync(STDOUT).isFile();
  async function* written(): AsyncGenerator<Buffer, void> {
    for await (const bytes of received(response, "discard the output")) {
      await write(bytes, isFile).catch((error: unknown) => {
        const reason = `the backup is incomplete, because standard output failed (${reasonOf(error)}): discard the output`;
        throw new CliError({ code: "transient", reason });
      });
      yield bytes;
    }
  }
  return checkBackup({ name: "the backup", bytes: written() }, progress);
}

async function write(bytes: Buffer, isFile: boolean): Promise<void> {
  // `process.stdout` does not notice when a nearly full disk takes only a part of a write, so files bypass it.
  if (isFile) return fs.writeFileSync(STDOUT, bytes);
  return new Promise((resolve, reject) => {
    process.stdout.write(bytes, (error) => (error ? reject(error) : resolve()));
  });
}

/** Passes the node's response through, and explains the error if the connection breaks. */
async function* received(response: AsyncIterable<Buffer>, consequence: string): AsyncGenerator<Buffer, void> {
  try {
    yield* response;
  } catch (error) {
    const reason = `${consequence}, since the backup is incomplete (${reasonOf(error)}): ${RETRY}`;
    throw new CliError({ code: "transient", reason });
  }
}
