/**
 * A tree built from ZooKeeper's files: a snapshot and the transactions after it. ZooKeeper keeps changing its tree
 * while it writes a snapshot, so the snapshot may already include some of those transactions. Replaying all of them in
 * order still gives the right tree, because each one carries its results, such as the new version.
 */

import { MalformedInput } from "@quorate/kernel";

import { type Acl, OPEN_ACL } from "../state/acl.ts";
import type { FullRecord, Lifetime } from "../state/data-tree.ts";
import { nameOf, parentOf, ROOT } from "../state/paths.ts";
import { COUNTS, formatUsage, limitedBy, QUOTA_ROOT, type Usage } from "../state/quotas.ts";
import type { SessionId } from "../state/session-id.ts";

/** A node's data. Large data may stay in a temporary file until `read` is called. */
export type ImportedData = string | undefined | { readonly length: number; read(): string };

export interface ImportedNode {
  data: ImportedData;
  /**
   * Undefined if the snapshot lacks the list. ZooKeeper writes the lists before the nodes, so it misses those that come
   * into use meanwhile. The transaction that brought the list then supplies it.
   */
  acl: Acl | undefined;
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
  /** The paths of each session's ephemeral nodes. */
  private readonly owned = new Map<SessionId, Set<string>>();

  /** Returns the tree with which a new ZooKeeper server begins. */
  static initial(): ImportedTree {
    const tree = new ImportedTree();
    for (const path of [ROOT, "/zookeeper", QUOTA_ROOT]) {
      tree.create(path, { data: "", acl: OPEN_ACL, lifetime: undefined }, 0, { zxid: 0, timeMs: 0 });
    }
    return tree;
  }

  /** Adds a node after all others. It replaces any node with the same path. */
  put(path: string, node: ImportedNode): void {
    this.remove(path);
    this.nodes.set(path, node);
    if (node.lifetime?.type !== "ephemeral") return;
    const { session } = node.lifetime;
    this.owned.getOrInsertComputed(session, () => new Set()).add(path);
  }

  /**
   * Applies a create transaction. If the snapshot has the node already, it begins anew, because all its later changes
   * follow in the log.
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
    this.put(path, { ...node, ...times, version: 0, aversion: 0, created: 0 });
  }

  delete(path: string, zxid: number): void {
    this.remove(path);
    const parent = this.nodes.get(parentOf(path) ?? ROOT);
    if (parent !== undefined) parent.pzxid = Math.max(parent.pzxid, zxid);
  }

  /** Ends a session, and deletes its ephemeral nodes. */
  closeSession(session: SessionId, zxid: number): void {
    for (const path of this.owned.get(session) ?? []) this.delete(path, zxid);
    this.owned.delete(session);
    this.sessions.delete(session);
  }

  /**
   * Checks that the files have supplied a whole tree. Call it after the last transaction.
   * @throws MalformedInput
   */
  check(): void {
    for (const [path, { acl }] of this.nodes) {
      if (acl === undefined) throw new MalformedInput(`the files lack the access control list of ${path}`);
      if (!this.nodes.has(parentOf(path) ?? ROOT)) throw new MalformedInput(`the files lack the parent of ${path}`);
    }
  }

  /**
   * Lists the nodes of a tree that has passed {@link check}, parents first.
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
      const { lifetime, czxid, mzxid, pzxid, ctime, mtime } = node;
      const longs = [czxid, mzxid, pzxid, ctime, mtime];
      const ints = [node.version, node.aversion, node.created];
      yield { path, data, acl: node.acl!, lifetime, longs, ints };
    }
  }

  private remove(path: string): void {
    const lifetime = this.nodes.get(path)?.lifetime;
    if (lifetime?.type === "ephemeral") this.owned.get(lifetime.session)?.delete(path);
    this.nodes.delete(path);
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
