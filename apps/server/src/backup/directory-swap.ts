/**
 * Replaces the content of a data directory with new content that was written to a subdirectory. The swap may be
 * interrupted at any step, and the next call resumes it.
 *
 * A node refuses to start in a directory without the `FORMAT` file. So the old `FORMAT` is moved out first, and the new
 * one is moved in last.
 */

import fs from "node:fs";
import path from "node:path";

import { readOrigin } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";
import { syncDirectorySync } from "@quorate/storage";

/** Subdirectory that holds the new content until the old content has been moved away. */
const WRITTEN = "recovering";
/** Subdirectory that holds the remaining new content while it is being moved into place. */
const MOVING = "recovered";
/** Prefix for the name of the subdirectory that keeps the old content. */
const KEPT = "before-recovery-";
/** The file in which a restore keeps a backup that arrives as a stream. */
const RECEIVED = "received-backup";
const FORMAT = "FORMAT";
/** The file that a restore or recovery writes last. If this file exists, the new data is complete. */
const SAVED_LAST = "cluster.json";

/** Whether a directory contains a node's files. Damaged files and the leftovers of an interrupted swap count too. */
export function hasNodeData(dataDir: string): boolean {
  const names = [FORMAT, "identity.json", WRITTEN, MOVING];
  return names.some((name) => fs.existsSync(path.join(dataDir, name)));
}

/**
 * Lists the files and directories in `dataDir` that a restore would replace. Incomplete data from an earlier attempt is
 * left out.
 */
export function occupantsOf(dataDir: string): readonly string[] {
  if (!fs.existsSync(dataDir)) return [];
  const leftovers = isSwapping(dataDir) ? [RECEIVED] : [RECEIVED, WRITTEN];
  return contentOf(dataDir).filter((name) => !leftovers.includes(name));
}

/**
 * Returns the path at which a restore keeps a copy of a streamed backup, because it reads the backup twice. The copy
 * lies in the data directory, which may be the only writable place in a container.
 */
export function receivedFile(dataDir: string): string {
  return path.join(dataDir, RECEIVED);
}

function contentOf(directory: string): readonly string[] {
  return fs.readdirSync(directory).filter((name) => !/^(lock\..*|lost\+found)$/.test(name));
}

/**
 * Creates an empty subdirectory into which a restore or recovery writes the new data. The data counts as complete once
 * `saveCluster` has been called on that subdirectory.
 */
export function freshDirectory(dataDir: string): string {
  const fresh = path.join(dataDir, WRITTEN);
  for (const each of [fresh, path.join(dataDir, MOVING)]) {
    fs.rmSync(each, { recursive: true, force: true });
  }
  makeDirectory(fresh);
  return fresh;
}

/** Creates a directory and its missing parents durably. */
function makeDirectory(directory: string): void {
  if (fs.existsSync(directory)) return;
  const parent = path.dirname(directory);
  if (parent !== directory) makeDirectory(parent);
  // Another restore may create the same parent.
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  syncDirectorySync(parent);
}

/**
 * Whether a restore or recovery was interrupted while it was replacing the old data with the new, and has to be
 * continued.
 */
export function isSwapping(dataDir: string): boolean {
  const has = (...names: readonly string[]): boolean => fs.existsSync(path.join(dataDir, ...names));
  return !has(FORMAT) && (has(WRITTEN, SAVED_LAST) || has(MOVING));
}

/**
 * Checks that no restore or recovery was interrupted in this directory.
 * @throws ServerError, which tells the operator what to do, if neither the old nor the new content is complete.
 */
export function refuseIncomplete(dataDir: string): void {
  refuseIncompleteRestore(dataDir);
  if (!isIncomplete(dataDir)) return;
  const reason = `quorate recover has not finished in ${dataDir}: delete nothing, and run it again`;
  throw new ServerError({ code: "settings", reason });
}

/**
 * Checks that no restore was interrupted in this directory.
 * @throws ServerError, which tells the operator what to do, if the new content is incomplete and there was no old
 *   content.
 */
export function refuseIncompleteRestore(dataDir: string): void {
  if (!isIncomplete(dataDir) || contentOf(dataDir).some((name) => name.startsWith(KEPT))) return;
  const reason = `quorate restore has not finished in ${dataDir}: empty the directory, and run it again`;
  throw new ServerError({ code: "settings", reason });
}

function isIncomplete(dataDir: string): boolean {
  const has = (name: string): boolean => fs.existsSync(path.join(dataDir, name));
  return !has(FORMAT) && (has(WRITTEN) || has(MOVING));
}

/**
 * Moves the old content into a subdirectory, and then moves the new content into `dataDir`.
 * @returns The directory with the old content; undefined if there was none.
 */
export function swap(dataDir: string, rename: (from: string, to: string) => void = fs.renameSync): string | undefined {
  const [written, moving] = [path.join(dataDir, WRITTEN), path.join(dataDir, MOVING)];
  const origin = readOrigin(fs.existsSync(written) ? written : moving) ?? readOrigin(dataDir);
  const kept = path.join(dataDir, `${KEPT}${origin?.state ?? ""}`);
  const isFormat = (name: string): number => Number(name === FORMAT);
  if (fs.existsSync(written)) {
    const old = contentOf(dataDir).filter((name) => name !== WRITTEN && !isOldCopy(name));
    if (old.length > 0) makeDirectory(kept);
    for (const name of old.toSorted((a, b) => isFormat(b) - isFormat(a))) {
      rename(path.join(dataDir, name), path.join(kept, name));
    }
    rename(written, moving);
  }
  for (const name of contentOf(moving).toSorted((a, b) => isFormat(a) - isFormat(b))) {
    rename(path.join(moving, name), path.join(dataDir, name));
  }
  fs.rmSync(moving, { recursive: true });
  syncDirectorySync(dataDir);
  return fs.existsSync(kept) ? kept : undefined;
}

/**
 * Whether a subdirectory holds data that an earlier recovery or rejoin has moved away. Such copies stay where they are,
 * so that the node can count them and delete the oldest.
 */
function isOldCopy(name: string): boolean {
  return name.startsWith(KEPT) || name.startsWith("set-aside-");
}
