/** Reads the data directory of an Apache ZooKeeper server, which must be stopped. */

import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { gunzipSync } from "node:zlib";

import { MalformedInput } from "@quorate/kernel";

import { ImportedTree } from "./imported-tree.ts";
import { readSnapshotFile } from "./snapshot-file.ts";
import { applyTransactionLog } from "./transaction-log.ts";

interface NumberedFile {
  readonly file: string;
  readonly zxid: number;
}

/**
 * Reads the newest complete snapshot and the transactions since.
 * @param dataDir - The server's `dataDir`.
 * @param logDir - Its `dataLogDir`. Without it, `dataDir` must contain both snapshots and logs.
 * @param last - Transactions with higher zxids are left out.
 * @throws MalformedInput for damaged or missing files, and errors of the file system.
 */
export async function readDataDirectory(dataDir: string, logDir?: string, last?: number): Promise<ImportedTree> {
  const snapshots = numbered(dataDir, "snapshot");
  const logs = numbered(logDir ?? dataDir, "log");
  // Insist on both snapshots and logs, because either kind alone would give a valid tree that silently lacks data.
  if (logDir === undefined && (snapshots.length === 0 || logs.length === 0)) {
    throw new MalformedInput(
      `${dataDir} has no ${logs.length === 0 ? "transaction log" : "snapshot"}: name the server's dataDir, and its dataLogDir with --log-dir; if no files are elsewhere, name this directory for both`,
    );
  }
  const { tree, after } = await newestSnapshot(snapshots);
  tree.zxid = Math.max(tree.zxid, after);
  // A log file is named after its first transaction. So start with the last file that begins before the snapshot,
  // because it may also contain transactions after the snapshot.
  const first = logs.findLastIndex(({ zxid }) => zxid <= after);
  for (const { file } of logs.slice(Math.max(0, first))) {
    applyTransactionLog(readFileSync(file), tree, after, last);
  }
  return tree;
}

/** The state of the newest complete snapshot. The last file is incomplete if the server was killed while writing it. */
async function newestSnapshot(
  snapshots: readonly NumberedFile[],
): Promise<{ readonly tree: ImportedTree; readonly after: number }> {
  let damage: MalformedInput | undefined;
  for (const { file, zxid } of snapshots.toReversed()) {
    try {
      return { tree: await readSnapshotFile(uncompressed(file)), after: zxid };
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      damage ??= error;
    }
  }
  if (damage !== undefined) throw damage;
  return { tree: emptyTree(), after: 0 };
}

function uncompressed(file: string): Uint8Array {
  const bytes = readFileSync(file);
  if (file.endsWith(".snappy")) {
    const remedy = "start the old server once with snapshot.compression.method= in zoo.cfg";
    throw new MalformedInput(`${file} is compressed with Snappy: ${remedy}`);
  }
  if (!file.endsWith(".gz")) return bytes;
  try {
    return gunzipSync(bytes);
  } catch (error) {
    throw new MalformedInput(`${file} cannot be decompressed: ${(error as Error).message}`);
  }
}

/** Files like `version-2/snapshot.1a`, oldest first. */
function numbered(directory: string, kind: string): readonly NumberedFile[] {
  const folder = path.join(directory, "version-2");
  return readdirSync(folder)
    .filter((name) => name.startsWith(`${kind}.`))
    .map((name) => {
      const zxid = Number.parseInt(name.slice(kind.length + 1), 16);
      return { file: path.join(folder, name), zxid };
    })
    .toSorted((a, b) => a.zxid - b.zxid);
}

function emptyTree(): ImportedTree {
  const tree = new ImportedTree();
  tree.create("/", { data: "", acl: [], lifetime: undefined }, 0, { zxid: 0, timeMs: 0 });
  return tree;
}
