/**
 * Gives a data directory new content, which was written to a directory below it. Any step may be interrupted: the next
 * call continues. A node refuses a directory without the file FORMAT, so it is the first to go and the last to come.
 */

import fs from "node:fs";
import path from "node:path";

import { ServerError } from "@quorate/service/settings";
import { syncDirectorySync } from "@quorate/storage";

import { readSavedCluster } from "../members/saved-cluster.ts";

/** The new content, until the old one has been moved. */
const WRITTEN = "recovering";
/** The rest of the new content, while it is moved to its place. */
const MOVING = "recovered";
/** The beginning of the name of the old content. */
const KEPT = "before-recovery-";
const FORMAT = "FORMAT";
/** New content with this file is complete. */
const SAVED_LAST = "cluster.json";

/** Whether a directory has files of a node, also damaged ones or those of an interrupted swap. */
export function hasNodeData(dataDir: string): boolean {
  const names = [FORMAT, "identity.json", WRITTEN, MOVING];
  return names.some((name) => fs.existsSync(path.join(dataDir, name)));
}

/** What new content would replace. Incomplete new content of an earlier attempt does not count. */
export function occupantsOf(dataDir: string): readonly string[] {
  if (!fs.existsSync(dataDir)) return [];
  return contentOf(dataDir).filter((name) => name !== WRITTEN || isSwapping(dataDir));
}

function contentOf(directory: string): readonly string[] {
  return fs.readdirSync(directory).filter((name) => !/^(lock\..*|lost\+found)$/.test(name));
}

/** A new directory for the new content, which is complete when `saveCluster` was called for it. */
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

/** Whether a swap was interrupted, and has to be continued. */
export function isSwapping(dataDir: string): boolean {
  const has = (...names: readonly string[]): boolean => fs.existsSync(path.join(dataDir, ...names));
  return !has(FORMAT) && (has(WRITTEN, SAVED_LAST) || has(MOVING));
}

/** @throws ServerError with the remedy, if the directory has neither all of its old content nor all of the new one. */
export function refuseIncomplete(dataDir: string): void {
  refuseIncompleteRestore(dataDir);
  if (!isIncomplete(dataDir)) return;
  const reason = `quorate recover has not finished in ${dataDir}: delete nothing, and run it again`;
  throw new ServerError({ code: "settings", reason });
}

/** @throws ServerError with the remedy, if the directory has a part of its new content, and had no old one. */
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
 * Moves the old content to a directory below, and the new one to its place.
 *
 * @returns The directory with the old content; undefined if there was none.
 */
export function swap(
  dataDir: string,
  rename: (from: string, to: string) => void = fs.renameSync,
): string | undefined {
  const [written, moving] = [path.join(dataDir, WRITTEN), path.join(dataDir, MOVING)];
  const saved =
    readSavedCluster(fs.existsSync(written) ? written : moving) ?? readSavedCluster(dataDir);
  const kept = path.join(dataDir, `${KEPT}${saved?.clusterToken.slice(-12) ?? ""}`);
  const isFormat = (name: string): number => Number(name === FORMAT);
  if (fs.existsSync(written)) {
    const old = contentOf(dataDir).filter((name) => name !== WRITTEN && !name.startsWith(KEPT));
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
