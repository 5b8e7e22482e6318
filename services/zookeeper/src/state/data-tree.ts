/**
 * The tree of znodes. It applies changes without validating them; the checks are in `operations.ts`.
 *
 * Each change appends events for watches, in ZooKeeper's order. A transaction of several operations is rolled back if
 * one of them fails. A snapshot sees the tree as it was when the snapshot began, because each row is copied for it
 * before that row first changes.
 */

import { type ValueName, type ValueRef, Values } from "@quorate/consensus";
import { LockQueues } from "@quorate/service";

import { type Acl, OPEN_ACL } from "./acl.ts";
import { AclTable } from "./acl-table.ts";
import { contentOf, type Data, idOf, keptData } from "./node-data.ts";
import { Int, Long, type NodeRecord, NodeTable, NONE, type Stat } from "./node-table.ts";
import { nameOf, parentOf, ROOT } from "./paths.ts";
import type { SessionId } from "./session-id.ts";

/** The types of watch events, with their numbers in the wire protocol. */
export const EventType = { created: 1, deleted: 2, dataChanged: 3, childrenChanged: 4 } as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

export interface TreeEvent {
  readonly type: EventType;
  readonly path: string;
  readonly zxid: number;
  /** The node's ACL. Connections without read permission are not notified. */
  readonly acl: Acl;
  /** The parent's ACL, which decides who is notified that its children have changed. */
  readonly parentAcl: Acl;
}

/** Why a node may be deleted without a request: its session ends, or it stays empty for too long. */
export type Lifetime =
  | { readonly type: "ephemeral"; readonly session: SessionId }
  | { readonly type: "container" }
  | { readonly type: "ttl"; readonly ttlMs: number };

/** The zxid and time of a change. */
export interface Moment {
  readonly zxid: number;
  readonly timeMs: number;
}

/** A node with all fields that a snapshot or a rollback must restore. */
export interface FullRecord extends NodeRecord {
  readonly acl: Acl;
  readonly lifetime: Lifetime | undefined;
}

/**
 * A snapshot that is being written. It is told before each node changes, so that it can save the node's old content.
 */
export interface TreeReader {
  keep(row: number): void;
}

/**
 * Matches the names of the ephemeral nodes that locks and elections use in the recipes of ZooKeeper, Curator and kazoo.
 */
const LOCK_NODE_NAME = /(?:(?:^|-)(?:lock-|latch-|n_|read-|write-)|__(?:r?lock|READ|WRIT)__)(\d{10})$/;

/**
 * Approximate memory of a node, not counting its path and data. `LIFETIME_BYTES` is added for an ephemeral, container
 * or TTL node, and includes its entry in a lock's queue.
 */
const NODE_BYTES = 350;
const LIFETIME_BYTES = 600;

export class DataTree {
  readonly nodes: NodeTable = new NodeTable();
  readonly values: Values;
  /** The queues of clients' locks and elections, by the parent's path. Their entries are node names. */
  readonly locks: LockQueues = new LockQueues();
  /** The watch events since the last {@link takeEvents}. They are collected only if `recordsEvents` is set. */
  private events: TreeEvent[] = [];
  recordsEvents = false;
  /** Total size of all paths and data. */
  bytes = 0;
  /** The part of {@link bytes} that is large data on disk. */
  storedBytes = 0;
  private pathLength = 0;
  private readonly rows = new Map<string, number>();
  private readonly acls: AclTable = new AclTable();
  private readonly lifetimes = new Map<number, Lifetime>();
  private readonly owned = new Map<SessionId, Set<string>>();
  /** Functions that roll back the running transaction, newest last; undefined between transactions. */
  private undo: (() => void)[] | undefined;
  /** Values that the running transaction has replaced or deleted. A rollback needs them again. */
  private readonly discarded: ValueRef[] = [];
  private readonly readers: TreeReader[] = [];

  constructor(values: Values = new Values()) {
    this.values = values;
    this.load({ path: ROOT, data: "", longs: [0, 0, 0, 0, 0], ints: [0, 0, 0], ...PLAIN });
  }

  get size(): number {
    return this.rows.size;
  }

  /**
   * An upper estimate of the tree's memory, not counting data stored in `values`. Paths count twice, because a
   * character may take two bytes.
   */
  get memoryBytes(): number {
    const fixed = this.rows.size * NODE_BYTES + this.lifetimes.size * LIFETIME_BYTES;
    return fixed + this.bytes - this.storedBytes + this.pathLength + this.acls.bytes;
  }

  get ephemerals(): number {
    let count = 0;
    for (const paths of this.owned.values()) count += paths.size;
    return count;
  }

  /** Returns the number of a node's row in the node table, or undefined if there is no such node. */
  find(path: string): number | undefined {
    return this.rows.get(path);
  }

  /**
   * Returns a node's data with one character per byte, or undefined if the data is null. It may read from disk.
   * @throws ValueLost
   */
  contentAt(row: number): string | undefined {
    return contentOf(this.values, this.nodes.dataAt(row));
  }

  /**
   * Gives each of these stored values a name that all servers understand, made of its checksum, length and path.
   * Another server can then supply a copy to repair it.
   */
  *nameValues(refs: ReadonlySet<ValueRef>): Iterable<readonly [ValueRef, ValueName]> {
    for (const [path, row] of this.rows) {
      const data = this.nodes.dataAt(row);
      if (typeof data !== "object" || !refs.has(data.ref)) continue;
      yield [data.ref, { id: idOf(path, data), label: `the data of znode ${path}` }];
    }
  }

  /**
   * Returns the data that another server asks for by its name from {@link nameValues}, or undefined if the node has
   * different data here.
   * @throws ValueLost
   */
  copyValue(id: string): Uint8Array | undefined {
    const path = id.slice(id.indexOf("/"));
    const row = this.find(path);
    const data = row === undefined ? undefined : this.nodes.dataAt(row);
    return typeof data === "object" && idOf(path, data) === id ? this.values.read(data.ref) : undefined;
  }

  aclAt(row: number): Acl {
    return this.acls.at(this.nodes.int(row, Int.acl));
  }

  lifetimeAt(row: number): Lifetime | undefined {
    return this.lifetimes.get(row);
  }

  /** Lists the rows of all containers and TTL nodes. */
  *reapable(): IterableIterator<number> {
    for (const [row, { type }] of this.lifetimes) if (type !== "ephemeral") yield row;
  }

  /** Paths of a session's ephemeral nodes, in the order of their creation. */
  ephemeralsOf(session: SessionId): readonly string[] {
    return [...(this.owned.get(session) ?? [])];
  }

  stat(row: number): Stat {
    const { nodes } = this;
    const children = nodes.int(row, Int.children);
    const lifetime = this.lifetimes.get(row);
    return {
      czxid: nodes.long(row, Long.czxid),
      mzxid: nodes.long(row, Long.mzxid),
      ctime: nodes.long(row, Long.ctime),
      mtime: nodes.long(row, Long.mtime),
      version: nodes.int(row, Int.version),
      // `cversion` counts the creations plus the deletions of children.
      cversion: nodes.int(row, Int.created) * 2 - children,
      aversion: nodes.int(row, Int.aversion),
      ephemeralOwner: lifetime?.type === "ephemeral" ? lifetime.session : 0,
      dataLength: nodes.dataAt(row)?.length ?? 0,
      numChildren: children,
      pzxid: nodes.long(row, Long.pzxid),
    };
  }

  /** Names of the children, unordered. */
  children(row: number): readonly string[] {
    const names: string[] = [];
    for (const child of this.childRows(row)) names.push(nameOf(this.nodes.pathAt(child)!));
    return names;
  }

  /** Rows of all nodes below a node, parents first. */
  *below(row: number): IterableIterator<number> {
    // Use an explicit stack instead of recursion, because neither the tree's depth nor the number of children is
    // limited.
    const open = [row];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      for (const child of this.childRows(next)) {
        if (this.nodes.int(child, Int.children) > 0) open.push(child);
        yield child;
      }
    }
  }

  /**
   * Lists the rows of a node's children.
   * @param first - The child to begin with.
   */
  *childRows(row: number, first: number = this.nodes.int(row, Int.first)): IterableIterator<number> {
    for (let child = first; child !== NONE; child = this.nodes.int(child, Int.next)) yield child;
  }

  /**
   * Creates a node below an existing parent, and returns its row.
   * @param parent - The parent's row, if the caller has looked it up already.
   */
  create(
    path: string,
    data: string | undefined,
    acl: Acl,
    lifetime: Lifetime | undefined,
    { zxid, timeMs }: Moment,
    parent: number = this.rows.get(parentOf(path)!)!,
  ): number {
    const { nodes } = this;
    const pzxid = nodes.long(parent, Long.pzxid);
    const created = nodes.int(parent, Int.created);
    this.keep(parent);
    const longs = [zxid, zxid, zxid, timeMs, timeMs];
    const row = this.load({ path, data, longs, ints: NEW_INTS, acl, lifetime }, parent);
    nodes.setLong(parent, Long.pzxid, zxid);
    nodes.setInt(parent, Int.created, created + 1);
    this.undo?.push(() => {
      this.unload(this.rows.get(path)!);
      nodes.setLong(parent, Long.pzxid, pzxid);
      nodes.setInt(parent, Int.created, created);
    });
    this.fire(EventType.created, path, zxid, acl, this.aclAt(parent));
    return row;
  }

  /** Deletes a node without children. */
  delete(row: number, zxid: number): void {
    const { nodes } = this;
    const record = this.record(row);
    const parent = nodes.int(row, Int.parent);
    const pzxid = nodes.long(parent, Long.pzxid);
    this.keep(parent);
    this.unload(row);
    nodes.setLong(parent, Long.pzxid, zxid);
    this.undo?.push(() => {
      this.load(record);
      nodes.setLong(parent, Long.pzxid, pzxid);
    });
    this.fire(EventType.deleted, record.path, zxid, record.acl, this.aclAt(parent));
  }

  setData(row: number, data: string | undefined, { zxid, timeMs }: Moment): void {
    const { nodes } = this;
    const path = nodes.pathAt(row)!;
    const mzxid = nodes.long(row, Long.mzxid);
    const mtime = nodes.long(row, Long.mtime);
    const version = nodes.int(row, Int.version);
    this.replaceData(row, data);
    nodes.setLong(row, Long.mzxid, zxid);
    nodes.setLong(row, Long.mtime, timeMs);
    nodes.setInt(row, Int.version, version + 1);
    this.undo?.push(() => {
      // Look up the node's row again when undoing. The same transaction may have deleted the node after this change,
      // and undoing that deletion may have put the node into another row.
      const now = this.rows.get(path)!;
      nodes.setLong(now, Long.mzxid, mzxid);
      nodes.setLong(now, Long.mtime, mtime);
      nodes.setInt(now, Int.version, version);
    });
    this.fire(EventType.dataChanged, path, zxid, this.aclAt(row), OPEN_ACL);
  }

  /**
   * Replaces a node's data without a new version or an event. The server uses this for data that it maintains itself,
   * such as quota usage.
   */
  replaceData(row: number, data: Data): void {
    const path = this.nodes.pathAt(row)!;
    const before = this.nodes.dataAt(row);
    this.keep(row);
    this.discard(before);
    this.nodes.setData(row, this.adopt(path, data));
    this.undo?.push(() => this.replaceData(this.rows.get(path)!, before));
  }

  /** Replaces a node's ACL. It records no undo step, because `setAcl` is never part of a `multi`. */
  setAcl(row: number, acl: Acl): void {
    this.keep(row);
    this.acls.release(this.nodes.int(row, Int.acl));
    this.setAccess(row, acl, this.lifetimes.get(row));
    this.nodes.setInt(row, Int.aversion, this.nodes.int(row, Int.aversion) + 1);
  }

  /** Applies the changes in `run`, or none of them if it returns false. */
  atomically(run: () => boolean): void {
    const events = this.events.length;
    const undo: (() => void)[] = [];
    this.undo = undo;
    const succeeded = run();
    this.undo = undefined;
    const discarded = this.discarded.splice(0);
    if (succeeded) return discarded.forEach((ref) => this.values.release(ref));
    for (const step of undo.toReversed()) step();
    this.events.length = events;
  }

  /** Returns the events since the last call. */
  takeEvents(): readonly TreeEvent[] {
    const { events } = this;
    if (events.length > 0) this.events = [];
    return events;
  }

  record(row: number): FullRecord {
    const { path, data, longs, ints } = this.nodes.record(row);
    return { path, data, longs, ints, acl: this.aclAt(row), lifetime: this.lifetimes.get(row) };
  }

  /**
   * Inserts a node from its record, and links it to its parent if that exists already. A record for the root replaces
   * the current root.
   */
  load(record: FullRecord, parent: number | undefined = this.rows.get(parentOf(record.path) ?? "")): number {
    const { nodes } = this;
    const { path, data, acl, lifetime } = record;
    if (path === ROOT && this.rows.has(ROOT)) this.unload(this.rows.get(ROOT)!);
    this.keep(nodes.nextRow);
    const row = nodes.add(record, this.adopt(path, data));
    this.setAccess(row, acl, lifetime);
    this.rows.set(path, row);
    this.bytes += path.length;
    this.pathLength += path.length;
    if (lifetime !== undefined) {
      this.lifetimes.set(row, lifetime);
      if (lifetime.type === "ephemeral") this.own(lifetime.session, path);
    }
    if (parent !== undefined) nodes.link(parent, row);
    return row;
  }

  /** Links nodes that were loaded before their parents. */
  linkAll(): void {
    for (const [path, row] of this.rows) {
      if (this.nodes.int(row, Int.parent) !== NONE) continue;
      const parent = this.rows.get(parentOf(path) ?? "");
      if (parent !== undefined) this.nodes.link(parent, row);
    }
  }

  /** Registers a snapshot that must be told before any node changes. Returns a function that unregisters it. */
  open(reader: TreeReader): () => void {
    this.readers.push(reader);
    return () => {
      this.readers.splice(this.readers.indexOf(reader), 1);
    };
  }

  /** Releases the data on disk of a tree that is no longer used. */
  release(): void {
    for (const row of this.rows.values()) this.discard(this.nodes.dataAt(row));
  }

  private adopt(path: string, given: Data): Data {
    const data = keptData(this.values, path, given);
    this.bytes += data?.length ?? 0;
    if (typeof data === "object") this.storedBytes += data.length;
    return data;
  }

  private discard(data: Data): void {
    this.bytes -= data?.length ?? 0;
    if (typeof data !== "object") return;
    this.storedBytes -= data.length;
    if (this.undo === undefined) this.values.release(data.ref);
    else this.discarded.push(data.ref);
  }

  private unload(row: number): void {
    const { nodes } = this;
    const path = nodes.pathAt(row)!;
    const lifetime = this.lifetimes.get(row);
    this.keep(row);
    if (lifetime !== undefined) {
      this.lifetimes.delete(row);
      if (lifetime.type === "ephemeral") this.disown(lifetime.session, path);
    }
    this.acls.release(nodes.int(row, Int.acl));
    this.discard(nodes.dataAt(row));
    this.bytes -= path.length;
    this.pathLength -= path.length;
    this.rows.delete(path);
    nodes.unlink(row);
    nodes.remove(row);
  }

  private setAccess(row: number, acl: Acl, lifetime: Lifetime | undefined): void {
    const number = this.acls.retain(acl);
    this.nodes.setInt(row, Int.acl, number);
    this.nodes.setInt(row, Int.accessChecksum, this.acls.checksumAt(number) + checksumOf(lifetime));
  }

  private own(session: SessionId, path: string): void {
    const name = nameOf(path);
    const sequence = LOCK_NODE_NAME.exec(name)?.[1];
    if (sequence !== undefined) this.locks.enter(parentOf(path)!, name, Number(sequence));
    const paths = this.owned.get(session);
    if (paths === undefined) this.owned.set(session, new Set([path]));
    else paths.add(path);
  }

  private disown(session: SessionId, path: string): void {
    this.locks.leave(parentOf(path)!, nameOf(path));
    const paths = this.owned.get(session);
    paths?.delete(path);
    if (paths?.size === 0) this.owned.delete(session);
  }

  private keep(row: number): void {
    for (const reader of this.readers) reader.keep(row);
  }

  private fire(type: EventType, path: string, zxid: number, acl: Acl, parentAcl: Acl): void {
    if (this.recordsEvents) this.events.push({ type, path, zxid, acl, parentAcl });
  }
}

const NEW_INTS: readonly number[] = [0, 0, 0];
const PLAIN = { acl: OPEN_ACL, lifetime: undefined } as const;

function checksumOf(lifetime: Lifetime | undefined): number {
  if (lifetime === undefined) return 0;
  if (lifetime.type === "container") return 1;
  if (lifetime.type === "ttl") return ~lifetime.ttlMs;
  const { session } = lifetime;
  return typeof session === "number" ? session | 0 : Number(BigInt.asIntN(32, session));
}
