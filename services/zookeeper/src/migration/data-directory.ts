/**
 * Reads the data directory of an Apache ZooKeeper server, version 3.4 or later, and changes nothing in it.
 *
 * The tree of a single server may become that of the whole new ensemble (choice.ts). So it must have every transaction
 * up to its zxid, and files that leave a gap are refused, although ZooKeeper itself would load them.
 *
 * Within an epoch, the zxids show a gap. But an epoch may end at any zxid, so they cannot show that the log before the
 * first one of an epoch is missing. There the digest decides, which ZooKeeper has logged with each transaction since
 * 3.6.
 */

import { readdirSync } from "node:fs";
import path from "node:path";

import { MalformedInput } from "@quorate/kernel";

import { withContent } from "./compression.ts";
import { ImportedTree } from "./imported-tree.ts";
import { hasDigest, type ReadOptions, readSnapshotFile } from "./snapshot-file.ts";
import { applyTransaction, readTransactionLog } from "./transaction-log.ts";

export const FOLDER = "version-2";
/** Number of zxids in one epoch. */
export const EPOCH: number = 2 ** 32;

interface NumberedFile {
  readonly file: string;
  /** The zxid in the file's name: that of a log's first transaction, or of the last one before a snapshot began. */
  readonly zxid: number;
}

interface SkippedSnapshot {
  readonly zxid: number;
  readonly reason: string;
}

export interface DirectoryContent {
  readonly tree: ImportedTree;
  /** The files from which the tree was built. */
  readonly files: readonly string[];
  /** Why each newer snapshot was skipped. */
  readonly skipped: readonly string[];
  /**
   * Ranges of zxids, such as "between 0x0 and 0x200000001", in which a deleted log file would go unnoticed. The list is
   * empty if the tree was checked against ZooKeeper's digest.
   */
  readonly uncheckedGaps: readonly string[];
}

/**
 * Reads the newest usable snapshot and the transactions since.
 * @param dataDir - The server's `dataDir`.
 * @param logDir - Its `dataLogDir`. Without it, `dataDir` must contain both snapshots and logs.
 * @throws MalformedInput for damaged or missing files, and errors of the file system.
 */
export async function readDataDirectory(
  dataDir: string,
  logDir?: string,
  options?: ReadOptions,
): Promise<DirectoryContent> {
  const snapshots = numbered(dataDir, "snapshot");
  const logs = numbered(logDir ?? dataDir, "log");
  if (snapshots.length + logs.length === 0) throw new MalformedInput(`${path.join(dataDir, FOLDER)} has no data files`);
  // Insist on both snapshots and logs, because either kind alone would give a valid tree that silently lacks data.
  if (logDir === undefined && (snapshots.length === 0 || logs.length === 0)) {
    throw new MalformedInput(
      `${dataDir} has no ${logs.length === 0 ? "transaction log" : "snapshot"}: name the server's dataDir, and its dataLogDir with --log-dir; if no files are elsewhere, name this directory for both`,
    );
  }
  const skipped: SkippedSnapshot[] = [];
  // ZooKeeper 3.4 has only logs until it has completed its first snapshot.
  for (const snapshot of snapshots.length > 1 ? snapshots.toReversed() : [...snapshots, undefined]) {
    const after = snapshot?.zxid ?? 0;
    const tree = snapshot === undefined ? ImportedTree.initial() : await readSnapshot(snapshot, options);
    if (typeof tree === "string") {
      skipped.push({ zxid: after, reason: tree });
      continue;
    }
    // A log is named after its first transaction, so the last one that begins before the snapshot may go beyond it.
    const first = logs.findLastIndex(({ zxid }) => zxid <= after);
    const needed = logs.slice(Math.max(0, first));
    const { last, digest, epochGaps } = await replay(tree, after, needed, skipped);
    // A snapshot has only some of the changes that were made while it was written, so the logs must have them all.
    // Without any log it is taken as it is, because it is then all that the operator has.
    if (tree.zxid > last && logs.length > 0) {
      skipped.push({
        zxid: after,
        reason: `${snapshot?.file}: it has changes up to ${hexOf(tree.zxid)}, after the logs`,
      });
      continue;
    }
    tree.zxid = Math.max(tree.zxid, last);
    tree.check();
    const isChecked = digest !== undefined && options?.ignoresDigests !== true;
    if (isChecked && epochGaps.length > 0 && !hasDigest(tree, digest)) {
      throw new MalformedInput(
        `transactions ${epochGaps.join(" or ")} are missing, because the tree does not have the digest in the log; if you know that no log was deleted, set digest.enabled=false`,
      );
    }
    const files = [snapshot ?? [], needed].flat().map(({ file }) => file);
    return { tree, files, skipped: skipped.map(({ reason }) => reason), uncheckedGaps: isChecked ? [] : epochGaps };
  }
  throw new MalformedInput(skipped[0]!.reason);
}

/**
 * Resolves to the tree, or to the reason why the file is unusable. It is incomplete if its server was still writing it.
 */
function readSnapshot({ file }: NumberedFile, options: ReadOptions | undefined): Promise<ImportedTree | string> {
  return withContent(file, (content) => readSnapshotFile(content, options)).catch((error: unknown) => {
    if (error instanceof MalformedInput) return error.message;
    throw error;
  });
}

interface Replayed {
  /** The zxid of the last transaction, and the digest that was logged with it. */
  readonly last: number;
  readonly digest: number | undefined;
  /** The ranges of zxids that were skipped because a log file begins with a new epoch, as text for messages. */
  readonly epochGaps: readonly string[];
}

/**
 * Applies the transactions after a snapshot, and checks that their zxids show no gap.
 * @param after - The zxid in the snapshot's name.
 * @param skipped - The newer snapshots. The logs must contain their zxids, because a follower may have received a
 *   snapshot from its leader in place of transactions.
 * @throws MalformedInput
 */
async function replay(
  tree: ImportedTree,
  after: number,
  logs: readonly NumberedFile[],
  skipped: readonly SkippedSnapshot[],
): Promise<Replayed> {
  let last = after;
  let digest: number | undefined;
  const epochGaps: string[] = [];
  let ahead = skipped.filter(({ zxid }) => zxid > after);
  for (const { file } of logs) {
    await withContent(file, async (content) => {
      const before = last;
      for await (const transaction of readTransactionLog(content)) {
        const { zxid } = transaction;
        if (zxid <= after) continue;
        // ZooKeeper can leave out a zxid, so check the numbers only where a file could be missing.
        if (last === before && zxid !== last + 1) {
          const place = `between ${hexOf(last)} and ${hexOf(zxid)}`;
          const causes = ahead.map(({ reason }) => `, and ${reason}`).join("");
          if (zxid % EPOCH !== 1) throw new MalformedInput(`the transactions ${place} are missing${causes}`);
          epochGaps.push(place);
          digest = undefined;
        }
        digest = applyTransaction(transaction, tree, digest);
        last = zxid;
        if (ahead.length > 0) ahead = ahead.filter((each) => each.zxid !== zxid);
      }
    });
  }
  if (ahead.length === 0) return { last, digest, epochGaps };
  throw new MalformedInput(
    `${ahead[0]!.reason}, and the logs cannot replace it; move it away if the server was stopped while it wrote this file`,
  );
}

/** Formats a zxid as ZooKeeper prints it. */
export function hexOf(zxid: number): string {
  return `0x${zxid.toString(16)}`;
}

/** Files like `version-2/snapshot.1a`, oldest first. */
function numbered(directory: string, kind: string): readonly NumberedFile[] {
  const folder = path.join(directory, FOLDER);
  return readdirSync(folder)
    .flatMap((name) => {
      const [, digits] = new RegExp(`^${kind}\\.([\\da-f]+)(\\.|$)`).exec(name) ?? [];
      return digits === undefined ? [] : { file: path.join(folder, name), zxid: Number.parseInt(digits, 16) };
    })
    .toSorted((a, b) => a.zxid - b.zxid);
}
