/**
 * What a data directory remembers about its own standing in the cluster (kernel K21).
 *
 *     REJECTED      The directory must never take part again. The file contains the reason.
 *     REPLACEMENT   The directory replaces a lost one. The file contains the tag of its disk id (see disk-ids.ts).
 *     founded       The ids of the groups that were founded after that replacement.
 *     starts        The latest runs of the node from this directory, by which others recognize an older copy of it.
 *     set-aside-*   The data of rejected directories, which is kept for the operator and never read by the node.
 */

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { crc32c, decode, earlierRuns, encode, type Lineage, lineageFields, struct } from "@quorate/kernel";
import { DataDirectory, isLockName, replaceFile, syncDirectorySync } from "@quorate/storage";

import { HostError } from "../../core/errors.ts";
import { TAG_BYTES, tagOf } from "../../core/disk-ids.ts";

const REJECTED = "REJECTED";
const REPLACEMENT = "REPLACEMENT";
const SET_ASIDE = "set-aside-";
const STARTS = "starts";
const FOUNDED = "founded";

const lineageCodec = struct<Lineage>(lineageFields);

/**
 * Gives this start of the node a random id, and stores it durably. Returns the disk's state and history, which the node
 * presents in its handshakes.
 * @param position - The last durable position of the directory's log.
 * @throws HostError `directoryRejected` if the directory no longer knows which member it is.
 */
export function beginRun({ path: dataDir, identity }: DataDirectory, position: number): Lineage {
  const { directoryId, starts } = identity;
  const directory = directoryId + replacementTagOf(dataDir);
  const file = path.join(dataDir, STARTS);
  const last = readLineage(file);
  const lineage = {
    disk: { directory, starts, start: randomBytes(8).toString("hex"), position },
    // Ignore the saved history of starts unless it is older than the current start. A newer history can appear if the
    // directory was copied file by file while the node was starting.
    earlier: last && last.disk.starts < starts ? earlierRuns(last, starts, position) : [],
  };
  const content = Buffer.concat([Buffer.alloc(4), encode(lineageCodec, lineage)]);
  content.writeUInt32LE(crc32c(content.subarray(4)) >>> 0);
  replaceFile(file, content);
  return lineage;
}

/**
 * Reads the history of the node's earlier starts, or returns undefined if the file is missing or damaged. The history
 * helps other members to notice if the directory was restored from an old copy. Without it, they can only compare the
 * number of starts and the log position.
 */
function readLineage(file: string): Lineage | undefined {
  if (!fs.existsSync(file)) return undefined;
  const content = fs.readFileSync(file);
  const body = content.subarray(4);
  const isIntact = body.length > 0 && content.readUInt32LE() === crc32c(body) >>> 0;
  return isIntact ? decode(lineageCodec, body) : undefined;
}

/** Durably marks a directory as one that must never take part again. Returns the error with which its node stops. */
export function rejectDirectory(dataDir: string, reason: string): HostError {
  replaceFile(path.join(dataDir, REJECTED), `${reason}\n`);
  return new HostError({ code: "directoryRejected", dataDir, reason });
}

/** Returns why a directory was rejected, or undefined if it was not. */
export function rejectionOf(dataDir: string): string | undefined {
  return readIfPresent(path.join(dataDir, REJECTED));
}

/** Durably marks an empty directory as the replacement for a lost one. Returns the tag of its new disk id. */
export function markReplacement(dataDir: string): string {
  const tag = `#${randomBytes(TAG_BYTES).toString("hex")}`;
  replaceFile(path.join(dataDir, REPLACEMENT), `${tag}\n`);
  return tag;
}

/**
 * Returns the tag of a directory's disk id, or "" if it is not a replacement.
 * @throws HostError `directoryRejected` if the file is damaged, because the disk no longer knows which member it is.
 */
function replacementTagOf(dataDir: string): string {
  const file = path.join(dataDir, REPLACEMENT);
  const tag = readIfPresent(file);
  if (tag === undefined) return "";
  if (tag === "" || tagOf(tag) !== tag) throw rejectDirectory(dataDir, `${file} is damaged`);
  return tag;
}

/**
 * Returns the ids of the groups that were created after this disk replaced a lost one. The lost disk never voted in
 * those groups, so this disk takes part in them as an ordinary first disk, under the member's plain name.
 */
export function foundedGroups(dataDir: string): readonly number[] {
  return readIfPresent(path.join(dataDir, FOUNDED))?.split(" ").map(Number) ?? [];
}

/** Durably adds a group to the list that {@link foundedGroups} returns. */
export function markFounded(dataDir: string, group: number): void {
  replaceFile(path.join(dataDir, FOUNDED), `${[...foundedGroups(dataDir), group].join(" ")}\n`);
}

/**
 * If the cluster has rejected this data directory, moves its data into a subdirectory. The directory itself stays in
 * place, because it may be a mount point. It is marked as the replacement for a lost disk, so the node can rejoin its
 * cluster but cannot found a new one. After a crash, the next call resumes the work.
 * @param kept - Names of the caller's own files that stay valid without the data. They are copied instead of moved.
 * @returns The subdirectory, or undefined if the directory is not rejected or another process still uses it.
 */
export async function setAsideIfRejected(dataDir: string, kept: readonly string[] = []): Promise<string | undefined> {
  if (rejectionOf(dataDir) === undefined) return undefined;
  if ((await DataDirectory.userOf(dataDir)) !== undefined) return undefined;
  const mark = path.join(dataDir, REJECTED);
  // Name the subdirectory after the time of the rejection, so that a retry after a crash uses the same subdirectory.
  const time = fs.statSync(mark).mtime.toISOString().replaceAll(":", "-");
  const aside = path.join(dataDir, SET_ASIDE + time);
  fs.mkdirSync(aside, { recursive: true });
  for (const name of fs.readdirSync(dataDir)) {
    if (name.startsWith(SET_ASIDE) || name === "lost+found" || isLockName(name)) continue;
    const [from, to] = [path.join(dataDir, name), path.join(aside, name)];
    if (["FORMAT", REJECTED, ...kept].includes(name)) fs.copyFileSync(from, to);
    else if (!fs.existsSync(to)) fs.renameSync(from, to);
  }
  syncDirectorySync(aside);
  markReplacement(dataDir);
  fs.rmSync(mark);
  syncDirectorySync(dataDir);
  return aside;
}

function readIfPresent(file: string): string | undefined {
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8").trim() : undefined;
}
