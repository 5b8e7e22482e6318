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
import { TreeCut } from "../state/tree-cut.ts";
import { writeSnapshotFile } from "./snapshot-file.ts";

/** Rows read in one turn of the event loop. */
const ROWS = 4096;
/** Maximum size of a command with several nodes. One node can have as much data as a client may send. */
const COMMAND_BYTES = 262_144;
/** Replaces the parts of an import that has failed. */
const NOTHING = encodeServerCommand({ type: "load", part: "first", records: [] });
const NOT_ACCEPTED =
  "the ensemble did not accept the tree: try again; if nodes have more than 1 MB, set jute.maxbuffer as in the old ensemble";

/**
 * The tree at the time of this call in the format of ZooKeeper's snapshot files, without ephemeral nodes. The caller
 * must begin to read it. No command may be unfinished.
 * @param hasZxid - Whether the file ends with the last zxid.
 */
export function exportTree(store: ZooKeeperStore, hasZxid: boolean): AsyncIterable<Uint8Array> {
  const { tree, values, zxid } = store;
  const [cut, hold] = [new TreeCut(tree), values.hold()];
  async function* pieces(): AsyncIterable<Uint8Array> {
    try {
      const records = await recordsOf(cut);
      for (const piece of writeSnapshotFile(records, hasZxid ? zxid : undefined, values)) {
        yield piece;
        await nextTurn();
      }
    } finally {
      hold.end();
    }
  }
  return pieces();
}

/** By the depth of their paths, so that each node comes after its parent. Closes the cut. */
async function recordsOf(cut: TreeCut): Promise<readonly FullRecord[]> {
  const levels: FullRecord[][] = [];
  try {
    for (let row = 1; !cut.isDone; row++) {
      const record = cut.next();
      if (record !== undefined && record.lifetime?.type !== "ephemeral") {
        const depth = record.path === ROOT ? 0 : record.path.split("/").length;
        (levels[depth] ??= []).push(record);
      }
      if (row % ROWS === 0) await nextTurn();
    }
  } finally {
    cut.close();
  }
  return levels.flat();
}

/**
 * Replaces the whole tree. Clients see the old tree until the last record is committed; then their
 * sessions end. Resolves to the new zxid.
 * @param lastZxid - That of the old ensemble. The new zxid is greater, since a server refuses clients with a later one.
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
export function* loadCommands(
  records: Iterable<FullRecord>,
  lastZxid: number,
): Iterable<Uint8Array> {
  let part: "first" | "next" = "first";
  // The store continues after the greatest zxid of all records. The root of the tree replaces this one.
  const longs = [lastZxid, 0, 0, 0, 0];
  let batch: FullRecord[] = [
    { path: ROOT, data: "", acl: OPEN_ACL, lifetime: undefined, longs, ints: [0, 0, 0] },
  ];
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
      // The parts before it would stay in the memory and the snapshots of all servers. In a later turn, since all
      // commands that are pending in this one may expire together.
      setImmediate(() => {
        tree.execute(NOTHING, () => {});
        reject(new Error(NOT_ACCEPTED));
      });
    });
  });
}
