/**
 * A tree built from ZooKeeper's files: a snapshot and the transactions after it. ZooKeeper keeps changing its tree
 * while it writes a snapshot, so the snapshot may already include some of those transactions. Applying one twice
 * therefore has no effect.
 */

import type { Acl } from "../state/acl.ts";
import type { FullRecord, Lifetime } from "../state/data-tree.ts";
import { nameOf, parentOf, ROOT } from "../state/paths.ts";
import { COUNTS, formatUsage, limitedBy, QUOTA_ROOT, type Usage } from "../state/quotas.ts";
import type { SessionId } from "../state/session-id.ts";

/** A node's data. Large data may stay in a temporary file until `read` is called. */
export type ImportedData = string | undefined | { readonly length: number; read(): string };

export interface ImportedNode {
  data: ImportedData;
  acl: Acl;
  czxid: number;
  mzxid: number;
  pzxid: number;
  ctime: number;
  mtime: number;
  version: number;
  aversion: number;
  /** Number of children ever created. */
  created: number;
  readonly lifetime: Lifetime | undefined;
}

export class ImportedTree {
  /** The nodes by path, with each parent before its children. */
  readonly nodes: Map<string, ImportedNode> = new Map();
  /** The timeout of each open session, in milliseconds. */
  readonly sessions: Map<SessionId, number> = new Map();
  /** The zxid of the last change in the files. */
  zxid = 0;

  /**
   * Applies a create transaction.
   * @param created - The parent's count of created children after this one, or -1 in the logs of old servers.
   */
  create(
    path: string,
    node: Pick<ImportedNode, "data" | "acl" | "lifetime">,
    created: number,
    { zxid, timeMs }: { readonly zxid: number; readonly timeMs: number },
  ): void {
    const parent = this.nodes.get(parentOf(path) ?? ROOT);
    if (parent !== undefined) {
      parent.created = created < 0 ? parent.created + 1 : Math.max(parent.created, created);
      parent.pzxid = Math.max(parent.pzxid, zxid);
    }
    const times = { czxid: zxid, mzxid: zxid, pzxid: zxid, ctime: timeMs, mtime: timeMs };
    const found = this.nodes.get(path);
    // If an ephemeral node exists at this path, replace it. It must have been deleted when its session ended, but the
    // logs of older ZooKeeper versions do not record that deletion.
    const known = found?.lifetime?.type === "ephemeral" ? undefined : found;
    // Move an existing node to the end of the map. Parents must precede their children there, and replaying the log may
    // have created this node's parent again.
    this.nodes.delete(path);
    this.nodes.set(path, known ?? { ...node, ...times, version: 0, aversion: 0, created: 0 });
  }

  delete(path: string, zxid: number): void {
    this.nodes.delete(path);
    const parent = this.nodes.get(parentOf(path) ?? ROOT);
    if (parent !== undefined) parent.pzxid = Math.max(parent.pzxid, zxid);
  }

  /**
   * Lists the nodes, parents first.
   * @param keepsSessions - Whether {@link sessions} are imported too. Only then are their ephemeral nodes included.
   */
  *records(keepsSessions: boolean = false): IterableIterator<FullRecord> {
    const isKept = (lifetime: Lifetime | undefined): boolean =>
      lifetime?.type !== "ephemeral" || (keepsSessions && this.sessions.has(lifetime.session));
    const usages = this.measureQuotas(isKept);
    for (const [path, node] of this.nodes) {
      if (!isKept(node.lifetime)) continue;
      const usage = isCounts(path) ? usages.get(limitedBy(path)) : undefined;
      const own = typeof node.data === "object" ? node.data.read() : node.data;
      const data = usage === undefined ? own : formatUsage(usage);
      const { acl, lifetime, czxid, mzxid, pzxid, ctime, mtime } = node;
      const longs = [czxid, mzxid, pzxid, ctime, mtime];
      const ints = [node.version, node.aversion, node.created];
      yield { path, data, acl, lifetime, longs, ints };
    }
  }

  /**
   * Computes the usage of each quota, by the path that it limits. The usage in ZooKeeper's files cannot be reused: the
   * transaction log does not update it, and it includes the ephemeral nodes that are left out.
   */
  private measureQuotas(isKept: (lifetime: Lifetime | undefined) => boolean): ReadonlyMap<string, Usage> {
    const usages = new Map<string, Usage>();
    for (const path of this.nodes.keys()) {
      if (isCounts(path)) usages.set(limitedBy(path), { count: 0, bytes: 0 });
    }
    if (usages.size === 0) return usages;
    for (const [path, { data, lifetime }] of this.nodes) {
      if (!isKept(lifetime)) continue;
      for (let at: string | undefined = path; at !== undefined; at = parentOf(at)) {
        const used = usages.get(at);
        if (used === undefined) continue;
        usages.set(at, { count: used.count + 1, bytes: used.bytes + (data?.length ?? 0) });
      }
    }
    return usages;
  }
}

function isCounts(path: string): boolean {
  return path.startsWith(`${QUOTA_ROOT}/`) && nameOf(path) === COUNTS;
}
