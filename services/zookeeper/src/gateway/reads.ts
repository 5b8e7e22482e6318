/**
 * Read requests, which this server answers from its own replica of the tree. Each handler writes the body of the reply
 * and returns a result code. If the code is an error, the caller discards the body.
 */

import { MalformedInput } from "@quorate/kernel";

import type { JuteReader } from "../wire/reader.ts";
import type { JuteWriter } from "../wire/writer.ts";
import { isAllowed } from "../state/acl-check.ts";
import { type Acl, type Identity, Permission } from "../state/acl.ts";
import { type DataTree, EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { Int, Long } from "../state/node-table.ts";
import { readMultiHeader } from "../state/requests.ts";
import { ROOT } from "../state/paths.ts";
import { CONFIG_NODE, type ZooKeeperStore } from "../state/store.ts";
import { isListed } from "./identification.ts";
import { Read } from "./opcodes.ts";
import { endParts, writeError, writePartHeader, writeStat } from "./replies.ts";
import type { Watcher, Watches, WatchKind } from "./watches.ts";

/**
 * The kinds of watches that a `checkWatches` or `removeWatches` request refers to, indexed by the request's watcher
 * type.
 */
const WATCH_TYPES: readonly (readonly WatchKind[] | undefined)[] = [
  undefined,
  ["children"],
  ["data"],
  ["data", "children", "persistent", "recursive"],
  ["persistent"],
  ["recursive"],
];

interface PathRequest {
  readonly path: string;
  readonly watch: boolean;
}

export class Reads {
  private readonly store: ZooKeeperStore;
  private readonly watches: Watches;

  constructor(store: ZooKeeperStore, watches: Watches) {
    this.store = store;
    this.watches = watches;
  }

  /** The current tree. It is not cached, because the store gets a new tree when a snapshot is installed. */
  private get tree(): DataTree {
    return this.store.tree;
  }

  /**
   * Starts loading the data that a read needs from disk, without blocking the thread. Returns undefined if the read
   * need not wait. It does not advance the position of `record`.
   */
  prefetch(type: number, record: JuteReader): Promise<void> | undefined {
    const { tree } = this;
    if (tree.storedBytes === 0 || (type !== Read.getData && type !== Read.multiRead)) return undefined;
    const refs = pathsOf(type, record.slice(record.offset, record.end)).flatMap((path) => {
      const row = tree.find(path || ROOT);
      const data = row === undefined ? undefined : tree.nodes.dataAt(row);
      return typeof data === "object" ? [data.ref] : [];
    });
    return refs.length === 0 ? undefined : tree.values.prefetch(refs);
  }

  /**
   * Answers a read: writes the reply's body to `out` and returns the result code.
   * @throws MalformedInput if the record is not valid for `type`, or ValueLost if a node's data on disk is damaged
   */
  answer(type: number, record: JuteReader, out: JuteWriter, reader: Watcher): Code {
    switch (type) {
      case Read.exists:
        return this.exists(readPath(record), out, reader);
      case Read.getData:
        return this.getData(readPath(record), out, reader);
      case Read.getAcl:
        return this.getAcl(record, out, reader);
      case Read.getChildren:
      case Read.getChildren2:
        return this.getChildren(type, readPath(record), out, reader);
      case Read.getAllChildrenNumber:
        return this.getAllChildrenNumber(record, out, reader);
      case Read.getEphemerals:
        return this.getEphemerals(record, out, reader);
      case Read.multiRead:
        return this.multiRead(record, out, reader);
      case Read.checkWatches:
      case Read.removeWatches:
        return this.onWatches(type, record, reader);
      case Read.addWatch:
        return this.addWatch(record, out, reader);
      case Read.setWatches:
      case Read.setWatches2:
        return this.setWatches(type, record, reader);
      case Read.whoAmI:
        out.vector(reader.identities.filter(isListed), writeUser);
        return Code.ok;
      default:
        return Code.unimplemented;
    }
  }

  private exists({ path, watch }: PathRequest, out: JuteWriter, reader: Watcher): Code {
    if (path.includes("\0")) return Code.badArguments;
    const row = this.find(path);
    if (row !== undefined && !this.allowed(row, reader)) return Code.noAuth;
    // A watch on a missing node is registered, too: it fires when the node is created.
    if (watch) this.watches.add("data", path, reader);
    if (row === undefined) return Code.noNode;
    writeStat(out, this.tree.stat(row));
    return Code.ok;
  }

  private getData({ path, watch }: PathRequest, out: JuteWriter, reader: Watcher): Code {
    const row = this.find(path);
    if (row === undefined) return Code.noNode;
    if (!this.allowed(row, reader)) return Code.noAuth;
    if (watch) this.watches.add("data", path, reader);
    out.binary(this.tree.contentAt(row));
    writeStat(out, this.tree.stat(row));
    return Code.ok;
  }

  private getChildren(type: number, { path, watch }: PathRequest, out: JuteWriter, reader: Watcher): Code {
    const row = this.find(path);
    if (row === undefined) return Code.noNode;
    if (!this.allowed(row, reader)) return Code.noAuth;
    if (watch) this.watches.add("children", path, reader);
    this.writeChildren(row, out);
    if (type === Read.getChildren2) writeStat(out, this.tree.stat(row));
    return Code.ok;
  }

  private writeChildren(row: number, out: JuteWriter): void {
    out.vector(this.tree.children(row), (writer, name) => writer.text(name));
  }

  private getAcl(record: JuteReader, out: JuteWriter, reader: Watcher): Code {
    const row = this.find(record.text());
    if (row === undefined) return Code.noNode;
    const shown = shownAcl(this.tree.aclAt(row), reader);
    if (shown === undefined) return Code.noAuth;
    out.vector(shown, (writer, { permissions, scheme, id }) => {
      writer.int(permissions);
      writer.text(scheme);
      writer.text(id);
    });
    writeStat(out, this.tree.stat(row));
    return Code.ok;
  }

  private getAllChildrenNumber(record: JuteReader, out: JuteWriter, reader: Watcher): Code {
    const row = this.find(record.text());
    if (row === undefined) return Code.noNode;
    if (!this.allowed(row, reader)) return Code.noAuth;
    out.int(this.tree.nodes.int(row, Int.below));
    return Code.ok;
  }

  private getEphemerals(record: JuteReader, out: JuteWriter, { session }: Watcher): Code {
    // As in ZooKeeper, the prefix is compared as plain text, so "/app" also matches "/application".
    const asked = record.text();
    const prefix = ["", ROOT].includes(asked.trim()) ? "" : asked;
    const paths = this.tree.ephemeralsOf(session).filter((path) => path.startsWith(prefix));
    out.vector(paths, (writer, path) => writer.text(path));
    return Code.ok;
  }

  private multiRead(record: JuteReader, out: JuteWriter, reader: Watcher): Code {
    for (let type = readMultiHeader(record); type !== undefined; type = readMultiHeader(record)) {
      const start = out.length;
      writePartHeader(out, type, Code.ok);
      if (type !== Read.getData && type !== Read.getChildren) return Code.marshalling;
      // As in ZooKeeper, these reads set no watch.
      const request = { ...readPath(record), watch: false };
      const code =
        type === Read.getData ? this.getData(request, out, reader) : this.getChildren(type, request, out, reader);
      if (code === Code.ok) continue;
      out.length = start;
      writeError(out, code);
    }
    endParts(out);
    return Code.ok;
  }

  private onWatches(type: number, record: JuteReader, reader: Watcher): Code {
    const path = record.text();
    const kinds = WATCH_TYPES[record.int()];
    if (kinds === undefined) return Code.marshalling;
    const found = kinds.filter((kind) => this.watches.has(kind, path, reader));
    if (type === Read.removeWatches) {
      for (const kind of found) this.watches.remove(kind, path, reader);
    }
    return found.length > 0 ? Code.ok : Code.noWatcher;
  }

  private addWatch(record: JuteReader, out: JuteWriter, reader: Watcher): Code {
    const path = record.text();
    const mode = record.int();
    if (mode !== 0 && mode !== 1) return Code.marshalling;
    this.watches.add(mode === 0 ? "persistent" : "recursive", path, reader);
    // The reply is an ErrorResponse, which has a code as its only field.
    out.int(Code.ok);
    return Code.ok;
  }

  /**
   * Registers a client's watches again after it has reconnected. A one-shot watch fires at once if its node has changed
   * since the client's last zxid.
   */
  private setWatches(type: number, record: JuteReader, reader: Watcher): Code {
    const since = record.long();
    const lists = [0, 0, 0].map(() => record.vector((item) => item.text()));
    const persistent = type === Read.setWatches2 ? record.vector((item) => item.text()) : [];
    const recursive = type === Read.setWatches2 ? record.vector((item) => item.text()) : [];
    const [data = [], exist = [], children = []] = lists;
    for (const path of data) this.rewatch("data", path, since, reader);
    for (const path of exist) {
      const row = this.tree.find(path);
      if (row === undefined) this.watches.add("data", path, reader);
      else this.notify(EventType.created, path, row, reader);
    }
    for (const path of children) this.rewatch("children", path, since, reader);
    for (const path of persistent) this.watches.add("persistent", path, reader);
    for (const path of recursive) this.watches.add("recursive", path, reader);
    return Code.ok;
  }

  private rewatch(kind: "data" | "children", path: string, since: number, reader: Watcher): void {
    const { tree } = this;
    const row = tree.find(path);
    // A Java client with a chroot watches `CHROOT/zookeeper/config`, which never exists. Do not report that node as
    // deleted.
    const wasThere = !path.endsWith(CONFIG_NODE) || path === CONFIG_NODE;
    if (row === undefined && wasThere) return reader.notify(EventType.deleted, path, -1);
    if (row === undefined) return this.watches.add(kind, path, reader);
    const changed = tree.nodes.long(row, kind === "data" ? Long.mzxid : Long.pzxid) > since;
    if (!changed) return this.watches.add(kind, path, reader);
    const type = kind === "data" ? EventType.dataChanged : EventType.childrenChanged;
    this.notify(type, path, row, reader);
  }

  private notify(type: EventType, path: string, row: number, reader: Watcher): void {
    if (this.allowed(row, reader)) reader.notify(type, path, -1);
  }

  /** Looks up a node's row. As in ZooKeeper, the empty path also means the root. */
  private find(path: string): number | undefined {
    return this.tree.find(path || ROOT);
  }

  private allowed(row: number, reader: Watcher): boolean {
    return isAllowed(this.tree.aclAt(row), Permission.read, reader);
  }
}

function readPath(record: JuteReader): PathRequest {
  return { path: record.text(), watch: record.boolean() };
}

function writeUser(out: JuteWriter, { scheme, id }: Identity): void {
  out.text(scheme);
  // For a digest, only the user is shown.
  out.text(scheme === "digest" ? id.split(":")[0]! : id);
}

/** Returns an access control list as this client may see it, or undefined if it may not see it at all. */
export function shownAcl(acl: Acl, reader: Pick<Watcher, "identities">): Acl | undefined {
  if (isAllowed(acl, Permission.admin, reader)) return acl;
  return isAllowed(acl, Permission.read, reader) ? acl.map(withoutDigest) : undefined;
}

/** Hides an entry's password digest, for clients that may read an access control list but not change it. */
function withoutDigest<T extends Identity>(entry: T): T {
  return entry.scheme === "digest" ? { ...entry, id: entry.id.replace(/:.*/, ":x") } : entry;
}

/**
 * Returns the paths whose data a `getData` or `multiRead` requests. It stops at the first malformed part of the record.
 */
function pathsOf(type: number, record: JuteReader): readonly string[] {
  const paths: string[] = [];
  try {
    if (type === Read.getData) return [record.text()];
    for (let part = readMultiHeader(record); part !== undefined; part = readMultiHeader(record)) {
      const path = record.text();
      record.boolean();
      if (part === Read.getData) paths.push(path);
    }
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
  }
  return paths;
}
