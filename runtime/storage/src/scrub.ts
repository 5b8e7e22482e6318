/**
 * Scrubbing: verifies the log's files in the background while it is in use. Otherwise damage would be found only by
 * recovery at the next start, when it is too late to rewrite a checkpoint from the state in memory. Nothing here
 * changes a file.
 */

import { join } from "node:path";

import { readCheckpoint } from "./checkpoint-file.ts";
import type { Files } from "./disk.ts";
import { errnoOf, StorageError } from "./errors.ts";
import { FileWindow, type Pace } from "./file-window.ts";
import { FrameCursor, INTACT, PARTIAL, RECORD, SEAL } from "./frame.ts";
import { checkpointName, decodeHeader, HEADER_BYTES, spareName } from "./layout.ts";
import type { Retention } from "./retention.ts";

/** The parts of an open log that a scrub reads. */
export interface ScrubbedLog {
  readonly files: Files;
  readonly directory: string;
  readonly salt: number;
  readonly retention: Retention;
  /** The sequence number of the last durable record. */
  readonly durable: () => number;
}

/**
 * The files that recovery would need, by path. Each has a function that reads the file and throws at the first damage.
 */
type Checks = ReadonlyMap<string, (pace: Pace) => Promise<void>>;

/** Reads the files that recovery would need, and returns the paths of the damaged ones. See `Wal.scrub`. */
export async function scrubLog(log: ScrubbedLog, pace: Pace, only?: readonly string[]): Promise<readonly string[]> {
  const damaged: string[] = [];
  for (const path of only ?? checksOf(log).keys()) {
    try {
      await checksOf(log).get(path)?.(pace);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      damaged.push(path);
    }
  }
  // Report only files that are still needed, because the log may have deleted others while they were being read.
  const needed = checksOf(log);
  return damaged.filter((path) => needed.has(path));
}

function checksOf(log: ScrubbedLog): Checks {
  const { files, directory, retention } = log;
  const checks = new Map<string, (pace: Pace) => Promise<void>>();
  for (const [group, { checkpoint: sequence }] of retention.groups) {
    if (sequence === 0) continue;
    const name = checkpointName(group, sequence);
    const path = join(directory, name);
    const spare = join(directory, spareName(group, sequence));
    const read = (file: string, pace: Pace) =>
      readCheckpoint(files, file, { name, group, sequence }, () => {}, { pace });
    checks.set(path, (pace) => read(path, pace));
    checks.set(spare, (pace) =>
      read(spare, pace).catch((error: unknown) => {
        // Not every checkpoint has a spare.
        if (!(error instanceof StorageError) || errnoOf(error.cause) !== "ENOENT") throw error;
      }),
    );
  }
  const segments = retention.segments.slice(retention.deletable);
  for (const [index, { path, first }] of segments.entries()) {
    const end = segments[index + 1]?.first ?? log.durable() + 1;
    checks.set(path, (pace) => readSegment(log, path, first, end, pace));
  }
  return checks;
}

/**
 * Reads the records from `first` up to, but not including, `end`. @throws StorageError if any of their frames is
 * invalid.
 */
async function readSegment(
  { files, salt }: ScrubbedLog,
  path: string,
  first: number,
  end: number,
  pace: Pace,
): Promise<void> {
  const file = await files.open(path, "read");
  try {
    const window = new FileWindow(file, await file.size(), pace);
    const cursor = new FrameCursor();
    await window.load(0, HEADER_BYTES);
    const header = decodeHeader(window.bytes, "segment", path);
    if (header?.salt !== salt || window.size < header.argument) {
      throw new StorageError({ code: "corruptRecord", path, offset: 0 });
    }
    for (let [offset, sequence] = [HEADER_BYTES, first]; sequence < end;) {
      const at = offset - window.start;
      const status = cursor.read(window.bytes, window.view, at, window.size - offset, salt);
      if (status === PARTIAL && (await window.extend(offset, cursor.size))) continue;
      if (status !== INTACT || cursor.sequence !== sequence || cursor.kind === SEAL) {
        throw new StorageError({ code: "corruptRecord", path, offset, sequence });
      }
      if (cursor.kind === RECORD) sequence++;
      offset += cursor.size;
    }
  } finally {
    await file.close();
  }
}
