/**
 * Finds empty container nodes and expired TTL nodes, so that the leader can delete them. It scans the tree in passes, a
 * limited number of nodes at a time.
 */

import type { DataTree } from "../state/data-tree.ts";
import { Int, Long } from "../state/node-table.ts";

/**
 * Maximum number of nodes that one call of `due` returns for deletion. With one call a second, we delete faster than
 * ZooKeeper, whose limit is 10,000 nodes per minute.
 */
const BATCH = 2000;
/**
 * Maximum number of nodes that one call of `due` examines, so that a tree with many containers does not delay clients.
 */
const STEP = 10_000;

/** An empty container: the zxid of the last change to its children, and when the reaper first saw it in this state. */
interface EmptyContainer {
  readonly pzxid: number;
  readonly since: number;
}

export class Reaper {
  private readonly containerMs: number;
  private readonly unusedContainerMs: number;
  /** The empty containers by path, as found by the last complete scan of the tree. */
  private empty = new Map<string, EmptyContainer>();
  /** The empty containers that the current scan of the tree has found so far. */
  private found = new Map<string, EmptyContainer>();
  /** The nodes that the current scan of the tree has yet to examine. */
  private rows: Iterator<number> | undefined;
  /** The tree that is being scanned. If a snapshot or an import replaces it, the scan starts again. */
  private tree: DataTree | undefined;

  /**
   * @param containerMs - How long a container stays after its last child was deleted.
   * @param unusedContainerMs - How long a container stays if it never gets a child.
   */
  constructor(containerMs: number, unusedContainerMs: number = Infinity) {
    this.unusedContainerMs = unusedContainerMs;
    this.containerMs = containerMs;
  }

  /**
   * Continues the pass over the tree, and returns the paths that are due for deletion.
   * @param now - Monotonic time in milliseconds.
   * @param timeMs - Time of day in milliseconds since 1970.
   */
  due(tree: DataTree, now: number, timeMs: number): readonly string[] {
    if (this.tree !== tree) this.rows = undefined;
    this.tree = tree;
    const rows = (this.rows ??= tree.reapable());
    const paths: string[] = [];
    for (let left = STEP; left > 0 && paths.length < BATCH; left--) {
      const next = rows.next();
      if (next.done === true) {
        this.rows = undefined;
        this.empty = this.found;
        this.found = new Map();
        break;
      }
      if (this.isDue(tree, next.value, now, timeMs)) paths.push(tree.nodes.pathAt(next.value)!);
    }
    return paths;
  }

  private isDue(tree: DataTree, row: number, now: number, timeMs: number): boolean {
    const { nodes } = tree;
    if (nodes.int(row, Int.children) > 0) return false;
    const lifetime = tree.lifetimeAt(row);
    if (lifetime?.type === "ttl") return nodes.long(row, Long.mtime) + lifetime.ttlMs <= timeMs;
    // As in ZooKeeper, a container that has never had a child is kept by default, because Curator creates containers
    // for its namespaces in advance.
    if (nodes.int(row, Int.created) === 0) {
      return nodes.long(row, Long.mtime) + this.unusedContainerMs <= timeMs;
    }
    const since = this.emptySince(nodes.pathAt(row)!, nodes.long(row, Long.pzxid), now);
    return now - since >= this.containerMs;
  }

  private emptySince(path: string, pzxid: number, now: number): number {
    const known = this.empty.get(path);
    const container = known?.pzxid === pzxid ? known : { pzxid, since: now };
    this.found.set(path, container);
    return container.since;
  }
}
