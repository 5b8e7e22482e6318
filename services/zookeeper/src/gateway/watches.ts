/**
 * The watches of this server's connections. A one-shot watch fires once, a persistent watch stays, and a recursive
 * watch also covers all nodes below its path. A connection receives one event per change, even if several of its
 * watches match.
 */

import { SharedBudget } from "@quorate/net";

import { AvgMinMax } from "../distribution.ts";
import { isAllowed } from "../state/acl-check.ts";
import { type Identity, Permission } from "../state/acl.ts";
import { EventType, type TreeEvent } from "../state/data-tree.ts";
import { parentOf } from "../state/paths.ts";
import type { SessionId } from "../state/session-id.ts";

export type WatchKind = "data" | "children" | "persistent" | "recursive";

/** A connection that receives events of its watches. */
export interface Watcher {
  readonly session: SessionId;
  readonly identities: readonly Identity[];
  notify(type: EventType, path: string, zxid: number): void;
}

/** Approximate memory that a watch takes, not counting its path. */
const WATCH_BYTES = 300;
/**
 * Limits how much of the memory for watches a single connection can take. The value 8 allows it eight ninths (see
 * `SharedBudget`).
 */
const SHARE = 8;

/**
 * Running totals for `wchs`, which monitoring tools call often. A path counts once, and so does a connection's watch on
 * a path, even if several of the lists have it.
 */
class WatchTotals {
  readonly lists: WatchList[] = [];
  paths = 0;
  watches = 0;

  /**
   * Updates the totals for one watch. Call it before adding the watch (1) or after removing it (-1), because it skips a
   * watch that is in any of the lists.
   */
  count(path: string, watcher: Watcher, change: 1 | -1): void {
    let isWatched = false;
    for (const { byPath } of this.lists) {
      const watchers = byPath.get(path);
      if (watchers?.has(watcher) === true) return;
      isWatched ||= watchers !== undefined;
    }
    this.watches += change;
    if (!isWatched) this.paths += change;
  }
}

/** Watches of one kind. */
class WatchList {
  readonly byPath: Map<string, Set<Watcher>> = new Map();
  readonly byWatcher: Map<Watcher, Set<string>> = new Map();
  private readonly budget: SharedBudget;
  /** Bytes that each connection's watches take. */
  private readonly held = new Map<Watcher, number>();
  private readonly totals: WatchTotals | undefined;

  constructor(budget: SharedBudget, totals?: WatchTotals) {
    this.budget = budget;
    this.totals = totals;
    totals?.lists.push(this);
  }

  /** Adds a watch. Returns false and changes nothing if the connection has used up its share of the memory. */
  add(path: string, watcher: Watcher): boolean {
    if (this.has(path, watcher)) return true;
    const held = this.held.get(watcher) ?? 0;
    if (!this.budget.take(bytesOf(path), held)) return false;
    this.held.set(watcher, held + bytesOf(path));
    this.totals?.count(path, watcher, 1);
    put(this.byPath, path, watcher);
    put(this.byWatcher, watcher, path);
    return true;
  }

  has(path: string, watcher: Watcher): boolean {
    return this.byPath.get(path)?.has(watcher) ?? false;
  }

  remove(path: string, watcher: Watcher): boolean {
    if (!take(this.byPath, path, watcher)) return false;
    take(this.byWatcher, watcher, path);
    this.totals?.count(path, watcher, -1);
    this.budget.give(bytesOf(path));
    this.held.set(watcher, this.held.get(watcher)! - bytesOf(path));
    return true;
  }

  removeAll(watcher: Watcher): void {
    for (const path of this.byWatcher.get(watcher) ?? []) this.remove(path, watcher);
    this.held.delete(watcher);
  }

  get size(): number {
    let size = 0;
    for (const paths of this.byWatcher.values()) size += paths.size;
    return size;
  }
}

export class Watches {
  readonly lists: Readonly<Record<WatchKind, WatchList>>;
  private readonly totals = new WatchTotals();
  private readonly onExcess: (watcher: Watcher) => void;

  /** For each type of event, statistics on how many connections one change has notified. */
  readonly fired: Readonly<Record<EventType, AvgMinMax>> = {
    [EventType.created]: new AvgMinMax(),
    [EventType.deleted]: new AvgMinMax(),
    [EventType.dataChanged]: new AvgMinMax(),
    [EventType.childrenChanged]: new AvgMinMax(),
  };

  /**
   * @param bytes - Memory for all watches.
   * @param onExcess - Called when a connection asks for more than its share. It must close the connection, which would
   *   otherwise miss an event.
   */
  constructor(bytes: number, onExcess: (watcher: Watcher) => void) {
    const budget = new SharedBudget(bytes, SHARE);
    const list = (): WatchList => new WatchList(budget, this.totals);
    // As in ZooKeeper, the totals leave out one-shot watches on children.
    const children = new WatchList(budget);
    this.lists = { data: list(), children, persistent: list(), recursive: list() };
    this.onExcess = onExcess;
  }

  add(kind: WatchKind, path: string, watcher: Watcher): void {
    if (!this.lists[kind].add(path, watcher)) this.onExcess(watcher);
  }

  has(kind: WatchKind, path: string, watcher: Watcher): boolean {
    return this.lists[kind].has(path, watcher);
  }

  /** Returns whether the watch existed. */
  remove(kind: WatchKind, path: string, watcher: Watcher): boolean {
    return this.lists[kind].remove(path, watcher);
  }

  removeAll(watcher: Watcher): void {
    for (const list of Object.values(this.lists)) list.removeAll(watcher);
  }

  /**
   * Counts the watching connections, the watched paths and the watches. Its time does not depend on the number of
   * watches.
   */
  summary(): { readonly connections: number; readonly paths: number; readonly total: number } {
    const { lists, paths, watches } = this.totals;
    const watchers = new Set(lists.flatMap(({ byWatcher }) => Array.from(byWatcher.keys())));
    return { connections: watchers.size, paths, total: watches };
  }

  get isEmpty(): boolean {
    const { data, children, persistent, recursive } = this.lists;
    const paths = data.byPath.size + children.byPath.size;
    return paths + persistent.byPath.size + recursive.byPath.size === 0;
  }

  /** Notifies the watchers of a change: first those of the node, then those of its parent's children. */
  fire({ type, path, zxid, acl, parentAcl }: TreeEvent): void {
    const { data, children, persistent } = this.lists;
    const reached = new Set<Watcher>();
    this.trigger(data, path, reached);
    if (type === EventType.deleted) this.trigger(children, path, reached);
    for (const watcher of persistent.byPath.get(path) ?? []) reached.add(watcher);
    this.addRecursive(path, reached);
    this.notify(reached, type, path, { zxid, acl });
    const parent = type === EventType.dataChanged ? undefined : parentOf(path);
    if (parent === undefined) return;
    reached.clear();
    this.trigger(children, parent, reached);
    for (const watcher of persistent.byPath.get(parent) ?? []) reached.add(watcher);
    this.notify(reached, EventType.childrenChanged, parent, { zxid, acl: parentAcl });
  }

  /** Removes the one-shot watches on `path`, and adds their owners to `reached`. */
  private trigger(list: WatchList, path: string, reached: Set<Watcher>): void {
    for (const watcher of list.byPath.get(path) ?? []) {
      reached.add(watcher);
      list.remove(path, watcher);
    }
  }

  private addRecursive(path: string, reached: Set<Watcher>): void {
    const { byPath } = this.lists.recursive;
    if (byPath.size === 0) return;
    for (let at: string | undefined = path; at !== undefined; at = parentOf(at)) {
      for (const watcher of byPath.get(at) ?? []) reached.add(watcher);
    }
  }

  private notify(
    watchers: ReadonlySet<Watcher>,
    type: EventType,
    path: string,
    { zxid, acl }: Pick<TreeEvent, "zxid" | "acl">,
  ): void {
    if (watchers.size > 0) this.fired[type].observe(watchers.size);
    for (const watcher of watchers) {
      if (isAllowed(acl, Permission.read, watcher)) {
        watcher.notify(type, path, zxid);
      }
    }
  }
}

function bytesOf(path: string): number {
  return WATCH_BYTES + 2 * path.length;
}

function put<K, V>(map: Map<K, Set<V>>, key: K, value: V): void {
  const values = map.get(key);
  if (values === undefined) map.set(key, new Set([value]));
  else values.add(value);
}

function take<K, V>(map: Map<K, Set<V>>, key: K, value: V): boolean {
  const values = map.get(key);
  const had = values?.delete(value) ?? false;
  if (values?.size === 0) map.delete(key);
  return had;
}
