/**
 * Keeps a node's write-ahead log outside its data directory, usually on a disk of its own.
 *
 * The data directory's `wal` becomes a symbolic link, so tools that are given only the data directory still find the
 * log. The link leads to a folder that is named after the data directory's id. A node whose data directory was wiped or
 * restored has a new id, and so never mistakes the old log for its own.
 */

import { isError } from "@quorate/kernel";
import fs from "node:fs";
import path from "node:path";

import { type DataDirectory, WAL_NAME } from "./data-directory.ts";
import { diskError } from "./errors.ts";
import { syncDirectorySync } from "./sync-directory.ts";

const DIRECTORY_ID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

/**
 * Makes sure that a data directory's log is below `logDir`, and moves it there if it is still in the data directory.
 * Call this before the log is opened. An interrupted move is completed by the next call.
 *
 * @throws StorageError `io` or `diskFull`, also if the log is in a third place or in both places. No part of the log
 *   is lost then.
 */
export function placeLog({ path: dataDir, identity }: Pick<DataDirectory, "path" | "identity">, logDir: string): void {
  if (path.resolve(logDir) === path.resolve(dataDir, WAL_NAME)) return;
  const target = path.resolve(logDir, identity.directoryId);
  try {
    fs.mkdirSync(logDir, { recursive: true, mode: 0o700 });
    syncDirectorySync(path.dirname(path.resolve(logDir)));
    link(path.join(dataDir, WAL_NAME), target, identity.hasLog);
  } catch (error) {
    throw isError(error) ? diskError("place the log in", logDir, error) : error;
  }
}

/**
 * Returns the folders in `logDir` that hold the logs of other data directories than the one with this id.
 * @throws StorageError `io`
 */
export function otherLogs(logDir: string, directoryId: string | undefined): readonly string[] {
  try {
    return (fs.existsSync(logDir) ? fs.readdirSync(logDir) : [])
      .filter((name) => DIRECTORY_ID.test(name) && name !== directoryId)
      .map((name) => path.join(logDir, name));
  } catch (error) {
    throw diskError("list", logDir, error);
  }
}

/**
 * Makes `wal` a link to `target`, and moves an existing log there. The log is copied under a temporary name, then the
 * original is renamed, and only then does the copy get its final name. So an interruption never leaves a log in both
 * places.
 */
function link(wal: string, target: string, hasLog: boolean): void {
  const [moved, copy] = [`${wal}.moved`, `${target}.tmp`];
  const found = fs.lstatSync(wal, { throwIfNoEntry: false });
  if (found?.isSymbolicLink() === true && fs.existsSync(wal)) {
    const actual = fs.realpathSync(wal);
    if (!fs.existsSync(target) || actual !== fs.realpathSync(target)) {
      throw new Error(`it is in ${actual}; move that folder to ${target} first`);
    }
  } else {
    // An empty directory is not a log. It is left behind by an attempt to open the log while the link was missing.
    if (found?.isDirectory() === true && fs.readdirSync(wal).length === 0) fs.rmdirSync(wal);
    else if (found?.isDirectory() === true) {
      if (fs.existsSync(target)) {
        throw new Error(`both ${wal} and ${target} hold this node's log; move one of them away`);
      }
      copyDurably(wal, copy);
      fs.renameSync(wal, moved);
      syncDirectorySync(path.dirname(wal));
    }
    if (fs.existsSync(moved) && fs.existsSync(copy)) fs.renameSync(copy, target);
    if (!hasLog) fs.mkdirSync(target, { recursive: true, mode: 0o700 });
    if (!fs.existsSync(target)) throw new Error(`${target} is missing; is its disk mounted?`);
    syncDirectorySync(path.dirname(target));
    // If a link still exists here, it is dangling, because the operator has moved the log to `target`.
    fs.rmSync(wal, { force: true });
    // Windows allows only administrators to create symbolic links, but anyone to create a junction. Other systems
    // ignore the type.
    fs.symlinkSync(target, wal, "junction");
    syncDirectorySync(path.dirname(wal));
  }
  fs.rmSync(moved, { recursive: true, force: true });
}

/** Copies the files of a log, and replaces whatever an interrupted attempt has left in `to`. */
function copyDurably(from: string, to: string): void {
  fs.rmSync(to, { recursive: true, force: true });
  fs.mkdirSync(to, { mode: 0o700 });
  for (const name of fs.readdirSync(from)) {
    fs.copyFileSync(path.join(from, name), path.join(to, name));
    const descriptor = fs.openSync(path.join(to, name), "r+");
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  }
  syncDirectorySync(to);
  syncDirectorySync(path.dirname(to));
}
