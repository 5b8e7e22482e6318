/**
 * Quotas: limits on the number of nodes and bytes below a path. Limits and usage are stored in
 * nodes below `/zookeeper/quota`, in the format that `zkCli.sh listquota` prints. A node counts
 * towards the nearest quota above it.
 */

import type { DataTree } from "./data-tree.ts";
import { childOf, nameOf, parentOf, ROOT } from "./paths.ts";

export const QUOTA_ROOT = "/zookeeper/quota";
const LIMITS = "zookeeper_limits";
/** The name of the node with the usage of a quota. */
export const COUNTS = "zookeeper_stats";

export interface Usage {
  readonly count: number;
  readonly bytes: number;
}

export class Quotas {
  private readonly tree: DataTree;
  /** Paths that have a quota. */
  private readonly limited = new Set<string>();

  constructor(tree: DataTree) {
    this.tree = tree;
  }

  /** Whether a change by `count` nodes and `bytes` respects the hard limits that apply to `path`. */
  allows(path: string, count: number, bytes: number): boolean {
    const limited = this.nearest(path);
    if (limited === undefined) return true;
    const limits = this.read(limited, LIMITS);
    const used = this.usage(limited);
    const most = { count: limits.get("countHardLimit") ?? -1, bytes: limits.get("byteHardLimit") ?? -1 };
    if (count > 0 && most.count >= 0 && used.count + count > most.count) return false;
    // As in ZooKeeper, even a write that shrinks the data is refused if the total would still be above the limit.
    return bytes === 0 || most.bytes < 0 || used.bytes + bytes <= most.bytes;
  }

  /** Records that a node was created or deleted, or that its data has changed by `bytes`. */
  count(path: string, count: number, bytes: number): void {
    if (count !== 0 && path.startsWith(QUOTA_ROOT)) this.onQuotaNode(path, count > 0);
    const limited = this.nearest(path);
    if (limited === undefined) return;
    const used = this.usage(limited);
    this.write(limited, { count: used.count + count, bytes: used.bytes + bytes });
  }

  /** Rebuilds the set of paths with quotas from the tree, after a load or a rollback. */
  reload(): void {
    this.limited.clear();
    const root = this.tree.find(QUOTA_ROOT);
    if (root === undefined) return;
    for (const row of this.tree.below(root)) {
      const path = this.tree.nodes.pathAt(row)!;
      if (nameOf(path) === LIMITS) this.limited.add(limitedBy(path));
    }
  }

  private onQuotaNode(path: string, exists: boolean): void {
    const name = nameOf(path);
    const limited = limitedBy(path);
    if (name === LIMITS && exists) this.limited.add(limited);
    else if (name === LIMITS) this.limited.delete(limited);
    else if (name === COUNTS && exists) this.measure(limited);
  }

  /** Computes the usage of a quota. */
  private measure(limited: string): void {
    const { tree } = this;
    const root = tree.find(limited);
    if (root === undefined) return this.write(limited, { count: 0, bytes: 0 });
    let [count, bytes] = [1, tree.nodes.dataAt(root)?.length ?? 0];
    for (const row of tree.below(root)) {
      count++;
      bytes += tree.nodes.dataAt(row)?.length ?? 0;
    }
    this.write(limited, { count, bytes });
  }

  private nearest(path: string): string | undefined {
    if (this.limited.size === 0) return undefined;
    for (let at: string | undefined = path; at !== undefined && at !== ROOT; at = parentOf(at)) {
      if (this.limited.has(at)) return at;
    }
    return undefined;
  }

  private usage(limited: string): Usage {
    const counts = this.read(limited, COUNTS);
    return { count: counts.get("count") ?? 0, bytes: counts.get("bytes") ?? 0 };
  }

  private write(limited: string, usage: Usage): void {
    const row = this.tree.find(childOf(QUOTA_ROOT + limited, COUNTS));
    if (row !== undefined) this.tree.replaceData(row, formatUsage(usage));
  }

  /** Parses texts like `count=10,bytes=-1=;byteHardLimit=-1;countHardLimit=-1`. */
  private read(limited: string, node: string): ReadonlyMap<string, number> {
    const row = this.tree.find(childOf(QUOTA_ROOT + limited, node));
    const text = (row === undefined ? undefined : this.tree.contentAt(row)) ?? "";
    return new Map(
      text.split(/[,;]/).map((part) => {
        const [name = "", value = ""] = part.split("=");
        return [name, Number(value)];
      }),
    );
  }
}

/**
 * Given the path of a quota's limits or stats node below `/zookeeper/quota`, returns the path that the quota limits.
 */
export function limitedBy(path: string): string {
  return parentOf(path)!.slice(QUOTA_ROOT.length);
}

/** Formats a quota's usage as the data of its {@link COUNTS} node. */
export function formatUsage({ count, bytes }: Usage): string {
  return `count=${count},bytes=${bytes}`;
}
