/** Exports the whole tree of a running ensemble, and imports one. */

import { setImmediate as nextTurn } from "node:timers/promises";

import { encode } from "@quorate/kernel";

import type { ReplicatedTree } from "../gateway/replicated-tree.ts";
import { OPEN_ACL } from "../state/acl.ts";
import { encodeServerCommand } from "../state/commands.ts";
import type { FullRecord } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { ROOT } from "../state/paths.ts";
import { recordCodec } from "../state/records.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { TreeSnapshot } from "../state/tree-snapshot.ts";
import { writeSnapshotFile } from "./snapshot-file.ts";

/** Number of nodes that an export reads in one turn of the event loop. */
const ROWS = 4096;
/**
 * Maximum size of a command that carries several nodes. A command with a single node can be as large as a client's
 * request.
 */
const COMMAND_BYTES = 262_144;
/**
 * A command that starts an import without any nodes. It is used to discard the parts that a failed import has left
 * behind.
 */
const NOTHING = encodeServerCommand({ type: "load", part: "first", records: [] });
const NOT_ACCEPTED =
  "the ensemble did not accept the tree: try again; if nodes have more than 1 MB, set jute.maxbuffer as in the old ensemble";

interface ExportOptions {
  /** Whether the file ends with the last zxid. */
  readonly hasZxid: boolean;
  /**
   * Whether the file has the sessions and their ephemeral nodes. The format has no place for passwords, so that is of
   * use only while all sessions come from ZooKeeper.
   */
  readonly hasSessions?: boolean;
}

/**
 * Exports the tree as it is now in ZooKeeper's snapshot format. The caller must start reading the result, or the
 * resources that it holds are never released. No command may be half applied.
 */
export function exportTree(
  store: ZooKeeperStore,
  { hasZxid, hasSessions = false }: ExportOptions,
): AsyncIterable<Uint8Array> {
  const { tree, values, zxid } = store;
  const [snapshot, hold] = [new TreeSnapshot(tree), values.hold()];
  const options = { lastZxid: hasZxid ? zxid : undefined, values, sessions: hasSessions ? store.sessions.all() : [] };
  async function* pieces(): AsyncIterable<Uint8Array> {
    try {
      for (const piece of writeSnapshotFile(await recordsOf(snapshot, hasSessions), options)) {
        yield piece;
        await nextTurn();
      }
    } finally {
      hold.end();
    }
  }
  return pieces();
}

/**
 * Collects the records of a point-in-time view of the tree, and then closes the view. They are ordered by depth, so
 * that each node comes after its parent.
 */
async function recordsOf(snapshot: TreeSnapshot, hasEphemerals: boolean): Promise<readonly FullRecord[]> {
  const levels: FullRecord[][] = [];
  try {
    for (let row = 1; !snapshot.isDone; row++) {
      const record = snapshot.next();
      if (record !== undefined && (hasEphemerals || record.lifetime?.type !== "ephemeral")) {
        const depth = record.path === ROOT ? 0 : record.path.split("/").length;
        (levels[depth] ??= []).push(record);
      }
      if (row % ROWS === 0) await nextTurn();
    }
  } finally {
    snapshot.close();
  }
  return levels.flat();
}

/**
 * Replaces the whole tree. Clients see the old tree until the last record is committed, and then their sessions end.
 * Resolves to the new zxid.
 * @param lastZxid - The old ensemble's last zxid. The new zxid is greater, because a server refuses clients that have
 *   seen a later one.
 * @throws Error if a command fails; the old tree is kept then.
 */
export async function importTree(
  tree: ReplicatedTree,
  records: Iterable<FullRecord>,
  lastZxid: number,
): Promise<number> {
  let zxid = 0;
  for (const command of loadCommands(records, lastZxid)) zxid = await execute(tree, command);
  return zxid;
}

/** The commands that replace a tree. Their parameters are those of {@link importTree}. */
export function* loadCommands(records: Iterable<FullRecord>, lastZxid: number): Iterable<Uint8Array> {
  let part: "first" | "next" = "first";
  // Send a placeholder root that carries `lastZxid` first. After an import, the store continues from the highest zxid
  // in any record, so this makes it continue above `lastZxid`. The real root replaces the placeholder later.
  const longs = [lastZxid, 0, 0, 0, 0];
  let batch: FullRecord[] = [{ path: ROOT, data: "", acl: OPEN_ACL, lifetime: undefined, longs, ints: [0, 0, 0] }];
  let bytes = 0;
  const take = (as: "first" | "next" | "last"): Uint8Array => {
    const command = encodeServerCommand({ type: "load", part: as, records: batch });
    [batch, bytes] = [[], 0];
    return command;
  };
  for (const record of records) {
    const size = encode(recordCodec, record).length;
    if (batch.length > 0 && bytes + size > COMMAND_BYTES) {
      yield take(part);
      part = "next";
    }
    batch.push(record);
    bytes += size;
  }
  if (part === "first") yield take("first");
  yield take("last");
}

function execute(tree: ReplicatedTree, command: Uint8Array): Promise<number> {
  return new Promise((resolve, reject) => {
    tree.execute(command, (result) => {
      if (result?.code === Code.ok) return resolve(result.zxid);
      if (result !== undefined) return reject(new Error(NOT_ACCEPTED));
      // Discard the parts imported so far, which would otherwise stay in every server's memory and snapshots. Wait for
      // the next turn of the event loop, because the current failure may also cancel every command that is submitted in
      // this turn.
      setImmediate(() => {
        tree.execute(NOTHING, () => {});
        reject(new Error(NOT_ACCEPTED));
      });
    });
  });
}
