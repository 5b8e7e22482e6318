/**
 * Tries the conversion of a ZooKeeper server's files in a temporary directory, so that it can be done while ZooKeeper
 * runs.
 */

import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { ZooConfigError } from "../compat/config-error.ts";
import type { ServerPlacement } from "../compat/place.ts";
import type { ZooConfig } from "../compat/zoo-config.ts";
import { TREE_MEMORY_BYTES, treeMemoryBytesOf } from "../gateway/server-settings.ts";
import type { ZooKeeperSettings } from "../settings.ts";
import type { ConvertedState } from "./choice.ts";
import { readConverted, writeConverted } from "./conversion.ts";

export interface Rehearsal {
  /** The snapshot and the logs from which the tree was built. */
  readonly files: readonly string[];
  readonly state: ConvertedState;
  readonly nodes: number;
  readonly ephemerals: number;
  readonly sessions: number;
  /** The tree's memory, and the limit above which a server with this process's heap rejects writes. */
  readonly memoryBytes: number;
  readonly maxMemoryBytes: number;
  /** Size of the new data directory. */
  readonly diskBytes: number;
  readonly durationMs: number;
}

/**
 * Converts a server's files, and deletes the result again.
 * @param quotaBytes - The size of the tree above which the server would reject writes.
 * @param warn - Receives the conversion's warnings, such as one about a skipped snapshot.
 * @throws ZooConfigError if the files are damaged, or the tree is too large; StorageError
 */
export async function rehearse(
  config: ZooConfig,
  place: ServerPlacement,
  quotas: Pick<ZooKeeperSettings, "zookeeperBytes" | "zookeeperMemoryBytes">,
  warn: (text: string) => void,
): Promise<Rehearsal> {
  const began = performance.now();
  const converted = await readConverted(config, warn);
  const { files, state, machine } = converted;
  const { memoryBytes, storedBytes } = machine;
  if (memoryBytes > TREE_MEMORY_BYTES) {
    const heap = Math.ceil((4 * memoryBytes) / 2 ** 20);
    throw new ZooConfigError(
      `the tree needs more than half of the heap: set NODE_OPTIONS=--max-old-space-size=${heap}`,
    );
  }
  const maxMemoryBytes = treeMemoryBytesOf(quotas);
  if (memoryBytes > maxMemoryBytes) {
    throw new ZooConfigError(`the tree has ${memoryBytes} bytes in memory: set QUORATE_ZOOKEEPER_MEMORY_BYTES to more`);
  }
  if (memoryBytes + storedBytes > quotas.zookeeperBytes) {
    throw new ZooConfigError(`the tree has ${memoryBytes + storedBytes} bytes: set QUORATE_ZOOKEEPER_BYTES to more`);
  }
  const directory = fs.mkdtempSync(path.join(tmpdir(), "quorate-rehearsal-"));
  try {
    await writeConverted(config, { ...place, dataDir: path.join(directory, "quorate") }, converted, "delete");
    const names = fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
    const sizes = { memoryBytes, maxMemoryBytes, diskBytes: 0 };
    for (const name of names) sizes.diskBytes += fs.statSync(path.join(directory, name)).size;
    const counts = { nodes: machine.tree.size, ephemerals: machine.tree.ephemerals, sessions: machine.sessions.size };
    return { files, state, ...counts, ...sizes, durationMs: performance.now() - began };
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}
